import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

export const execute = promisify(execFile)

/** Runs npm as a user does. Prefers packages in the cache. */
export async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'] }
  const options = { cwd, env, shell: process.platform === 'win32', maxBuffer: 16 << 20 }
  const { stdout } = await execute('npm', [...args, '--prefer-offline', '--no-audit'], options)
  return stdout
}

export const node = async (cwd: string, ...args: readonly string[]): Promise<string> =>
  (await execute(process.execPath, args, { cwd })).stdout
