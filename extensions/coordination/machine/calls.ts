// Where many workers wait, a job wakes only the one whose turn it is.

import type { Call } from '../protocol.ts'
import type { QueueRow } from './tables.ts'

/** Waking so few costs little, and finds a dead one sooner. */
const FEW_WORKERS = 3

/** The workers that get the jobs which can start. `undefined` if that is none, or may be any. */
export function workersToCall(
  { idle = [], suspects = 0, isLimited, isPaused, waiting }: QueueRow,
  freeSlots: () => number,
): readonly string[] | undefined {
  if (idle.length <= FEW_WORKERS || suspects > 0 || isLimited || isPaused) return undefined
  const count = Math.min(waiting, freeSlots())
  return count > 0 && count < idle.length ? idle.slice(0, count) : undefined
}

/** `undefined` if the workers know all that they need. */
export function callAfter(
  before: readonly string[] = [],
  after: readonly string[] = [],
): Call | undefined {
  const workers = after.filter((worker) => !before.includes(worker))
  return workers.length > 0 || after[0] !== before[0]
    ? { workers, first: after[0] ?? '' }
    : undefined
}
