import type { FaultEvent } from './faults/faults.ts'

/**
 * Reduces a schedule to a minimal one that still fails: without any single event it would pass (Zeller's
 * delta debugging).
 *
 * `fails` simulates a part of the schedule, and returns whether the run fails in the same way. It is called
 * at most `tries` times (default 200). After that the smallest schedule so far is returned.
 */
export function shrink(
  schedule: readonly FaultEvent[],
  fails: (schedule: readonly FaultEvent[]) => boolean,
  tries = 200,
): readonly FaultEvent[] {
  const search = candidates(schedule, tries)
  let next = search.next()
  while (next.done !== true) next = search.next(fails(next.value))
  return next.value
}

type Schedule = readonly FaultEvent[]

/** The search of {@link shrink}, for runs that are asynchronous. Yields each schedule to try, and gets whether it fails. */
export function* candidates(
  schedule: Schedule,
  tries = 200,
): Generator<Schedule, Schedule, boolean> {
  let smallest = schedule
  let left = tries
  function* isAnyEnough(parts: readonly Schedule[]): Generator<Schedule, boolean, boolean> {
    for (const part of parts) {
      if (left-- <= 0 || !(yield part)) continue
      smallest = part
      return true
    }
    return false
  }
  if (yield* isAnyEnough([[]])) return smallest
  for (let parts = 2; parts <= smallest.length && left > 0;) {
    const size = Math.ceil(smallest.length / parts)
    const isSmaller = yield* isAnyEnough(without(smallest, size))
    if (isSmaller) parts = Math.max(2, parts - 1)
    else if (size === 1) break
    else parts = Math.min(smallest.length, parts * 2)
  }
  return smallest
}

/** Returns the schedule without each of its parts of `size` events in turn. */
function without(schedule: readonly FaultEvent[], size: number): (readonly FaultEvent[])[] {
  const starts = Array.from({ length: Math.ceil(schedule.length / size) }, (_, i) => i * size)
  return starts.map((start) => [...schedule.slice(0, start), ...schedule.slice(start + size)])
}
