// How a stored schedule moves on, by the clock and the time zones of this server.

import { beginningOf, timetableOf } from '../client/timetable.ts'
import {
  beginsAtOnce,
  NO_NEXT,
  UNPLANNED,
  type Advance,
  type DueSchedule,
  type Timing,
} from '../protocol.ts'
import { allows } from '../rules.ts'

/** Whether only the latest of the times that wait together runs. */
export const keepsOneJob = ({ overlap, missed }: Timing, rules: number): boolean =>
  overlap === 'skip' && (missed !== 'all' || !allows(rules, 'overlapAtStart'))

/** For a schedule whose `next` has come. `backAt` is the end of its latest outage. Throws `ConfigError` if this server cannot work out its times. */
export function advanceOf(
  { timing, number, after, next, firedUpTo, delay }: DueSchedule,
  now: number,
  backAt: number,
  rules: number,
): Advance {
  const timetable = timetableOf(timing, next)
  const moveTo = (time: number) => [next, number, time, timetable.next(time) ?? NO_NEXT] as const
  if (next === UNPLANNED) {
    const start = Math.min(after ?? now, now)
    return beginsAtOnce(timing.when)
      ? [next, number, start, beginningOf(timing, start) ?? NO_NEXT, false]
      : [...moveTo(start), false]
  }
  // A clock that was behind has rewound the schedule, which has not missed the years since then.
  if (next < firedUpTo && firedUpTo <= now) return [...moveTo(firedUpTo), false]
  // A firing is not late before its delay is over.
  const shift = allows(rules, 'missedUntilStart') ? delay : 0
  const wanted = timetable.wantedFrom(next, backAt - shift) ?? NO_NEXT
  if (wanted > now) return [...moveTo(now), false, timetable.count(next, wanted)]
  const isOvertaken =
    keepsOneJob(timing, rules) && (timetable.next(wanted) ?? NO_NEXT) <= now - shift
  const due = isOvertaken ? timetable.latest(wanted, now - shift) : wanted
  const dropped = timetable.count(next, due)
  if (dropped === 0) return [...moveTo(due), true]
  const isMissed = next <= backAt - shift - timing.missedAfter
  return isMissed ? [...moveTo(due), true, dropped] : [...moveTo(due), true, 0, dropped]
}

/** For a schedule that a wrong clock has moved ahead. The machine knows which of its times have fired. */
export function rewind({ timing, next, number }: DueSchedule, now: number): Advance {
  // Only `next` says where such an interval began.
  const hasBegun = beginsAtOnce(timing.when) && next !== UNPLANNED
  const first = hasBegun ? (timetableOf(timing, next).next(now) ?? NO_NEXT) : UNPLANNED
  return [next, number, now, first, false]
}
