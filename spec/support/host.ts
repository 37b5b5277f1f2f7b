import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { atExit } from '../../tools/rig/atExit.ts'
import { startPatience } from '../../tools/rig/host/patience.ts'
import { startSlowHost } from '../../tools/rig/host/slowHost.ts'

const { SLOW_HOST = '' } = process.env
if (!['', '0', '1'].includes(SLOW_HOST))
  throw new Error(`SLOW_HOST is "${SLOW_HOST}": it should be 1 or 0`)

export const isSlowHost = SLOW_HOST === '1'

/** Vitest calls this once before all specs, whose processes inherit the variables. */
export async function setup(): Promise<(() => Promise<void>) | undefined> {
  // A run that a spec has started is on the host of that spec.
  if (process.env['HOST_CLOCK'] !== undefined) return undefined
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-host-'))
  const remove = () => rmSync(directory, { recursive: true, force: true })
  const cancel = atExit(remove)
  // Some specs start programs as another user.
  chmodSync(directory, 0o755)
  const before = { ...process.env }
  const slowHost = isSlowHost ? startSlowHost(directory) : undefined
  Object.assign(process.env, slowHost?.env)
  const patience = await startPatience(directory)
  Object.assign(process.env, patience.env)
  return async () => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name]
    Object.assign(process.env, before)
    await slowHost?.stop()
    await patience.timekeeper.end()
    cancel()
    remove()
  }
}
