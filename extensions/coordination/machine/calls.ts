// Where several workers wait, a job wakes only the one whose turn it is.

import type { Call } from '../protocol.ts'
import type { QueueRow } from './tables.ts'

/** It costs little if so few ask in vain, so they wait only briefly for a dead one. Without the rule `callFewWorkers`, a job wakes them all. */
const FEW_WORKERS = 3

export const hasFewWorkers = ({ idle = [] }: QueueRow): boolean => idle.length <= FEW_WORKERS

/** The workers that get the jobs which can start. `undefined` if that is none, or may be any. */
export function workersToCall(
  { idle = [], suspects = 0, isLimited, isPaused, waiting }: QueueRow,
  freeSlots: () => number,
): readonly string[] | undefined {
  if (idle.length < 2 || suspects > 0 || isLimited || isPaused) return undefined
  const count = Math.min(waiting, freeSlots())
  return count > 0 && count < idle.length ? idle.slice(0, count) : undefined
}

/** `undefined` if the workers know all that they need. */
export function callAfter(before: QueueRow, after: QueueRow, callsFew: boolean): Call | undefined {
  const [had, has] = [before.called ?? [], after.called ?? []]
  const workers = has.filter((worker) => !had.includes(worker))
  const isAmongFew = callsFew && hasFewWorkers(has.length > 0 ? after : before)
  const hasShrunk = isAmongFew && has.length > 0 && !hasFewWorkers(before)
  if (workers.length === 0 && has[0] === had[0] && !hasShrunk) return undefined
  return { workers, first: has[0] ?? '', ...(isAmongFew && { isAmongFew }) }
}
