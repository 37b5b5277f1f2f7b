import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { DriverName } from '../types.ts'

let collectGarbage: (() => void) | undefined

/** Databases that libsql may still have open, and believe to be locked. */
const unlocked = new Set<string>()

/** Call it after closing a descriptor of a database, which drops the locks of the process. */
export function noteUnlocked(driver: DriverName, path: string): void {
  if (driver === 'libsql') unlocked.add(path)
}

/** Call it before opening a database. Beside a connection that lingers, a new one would take no lock of its own. */
export const releaseIfUnlocked = async (path: string): Promise<void> =>
  unlocked.has(path) ? releaseFiles('libsql') : undefined

/**
 * Call it between closing a database and moving or deleting it, which Windows refuses for an open file. libsql closes
 * its files only when their statements are garbage collected.
 */
export async function releaseFiles(driver: DriverName): Promise<void> {
  if (driver !== 'libsql') return
  if (collectGarbage === undefined) {
    const wasExposed = runInNewContext('typeof gc') === 'function'
    setFlagsFromString('--expose-gc')
    collectGarbage = runInNewContext('gc') as () => void
    if (!wasExposed) setFlagsFromString('--no-expose-gc')
  }
  // The caller's stack may still have a statement, and finalizers run in a later turn.
  await setImmediate()
  const released = [...unlocked]
  collectGarbage()
  await setImmediate()
  for (const path of released) unlocked.delete(path)
}
