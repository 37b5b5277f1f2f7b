import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { DriverName } from './types.ts'

let collectGarbage: (() => void) | undefined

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
  collectGarbage()
  await setImmediate()
}
