// How a stored schedule moves on, by the clock and the time zones of this server.

import { timetableOf } from '../client/timetable.ts'
import { NO_NEXT, UNPLANNED, type Advance, type DueSchedule } from '../protocol.ts'

/** For a schedule whose `next` has come. Throws `ConfigError` if this server cannot work out its times. */
export function advanceOf(
  { timing, number, after, next, firedUpTo }: DueSchedule,
  now: number,
): Advance {
  const timetable = timetableOf(timing)
  const moveTo = (time: number, fires = false): Advance => [
    next,
    number,
    time,
    timetable.next(time) ?? NO_NEXT,
    fires,
  ]
  if (next === UNPLANNED) return moveTo(Math.min(after ?? now, now))
  // A clock that was behind has rewound the schedule, which has not missed the years since then.
  if (next < firedUpTo && firedUpTo <= now) return moveTo(firedUpTo)
  const due = timetable.wantedFrom(next, now) ?? NO_NEXT
  if (due > now) return moveTo(now)
  // Of the times that are due together, `skip` lets only one run.
  const isOvertaken = timing.overlap === 'skip' && (timetable.next(due) ?? NO_NEXT) <= now
  return moveTo(isOvertaken ? timetable.latest(due, now) : due, true)
}

/** For a schedule that a wrong clock has moved ahead. The machine knows which of its times have fired. */
export const rewind = ({ next, number }: DueSchedule, now: number): Advance => [
  next,
  number,
  now,
  UNPLANNED,
  false,
]
