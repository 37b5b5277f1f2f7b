// Helpers such as `setSchedule` run inside the application's `apply`, and must replay an old entry as its release did.
// The level is not in the context, because applications copy that, and compare it in their tests.
import { LATEST_LEVEL } from '../protocol/additions/levels/levels.ts'

let current: number | undefined

/** The cluster's level at the entry that is being applied. A test that calls `apply` itself gets the highest. */
export const entryLevel = (): number => current ?? LATEST_LEVEL

export function withEntryLevel<T>(level: number, apply: () => T): T {
  const outer = current
  current = level
  try {
    return apply()
  } finally {
    current = outer
  }
}
