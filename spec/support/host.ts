import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startPatience } from '../../tools/rig/host/patience.ts'
import { startSlowHost } from '../../tools/rig/host/slowHost.ts'

export const isSlowHost = !['', '0', 'false'].includes(process.env['SLOW_HOST'] ?? '')

/** Vitest calls this once before all specs, whose processes inherit the variables. */
export async function setup(): Promise<(() => Promise<void>) | undefined> {
  // A run that a spec has started is on the host of that spec.
  if (process.env['HOST_CLOCK'] !== undefined) return undefined
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-host-'))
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
    rmSync(directory, { recursive: true })
  }
}
