import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

export const execute = promisify(execFile)

/** Runs npm as a user does. Prefers packages in the cache. */
export async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd, shell: process.platform === 'win32', maxBuffer: 16 << 20 }
  const { stdout } = await execute('npm', [...args, '--prefer-offline', '--no-audit'], options)
  return stdout
}

export const node = async (cwd: string, ...args: readonly string[]): Promise<string> =>
  (await execute(process.execPath, args, { cwd })).stdout
