import {
  MAX_SKEW,
  NO_NEXT,
  type DueSchedule,
  type EncodedSchedule,
  type Query,
  type QueryResult,
} from '../protocol.ts'
import { openJobs } from './firings.ts'
import { isPiledUp, isWaiting, sizeOfSchedule } from './heap.ts'
import type { ScheduleEntry, StoredScheduleRow, Tables } from './tables.ts'
import { countersOf, queueOf } from './transaction.ts'

/** A command advances at most this many schedules, so that none takes long. */
const MAX_DUE = 256
/** A list reads this many rows at a time, because large values end it early. */
const ROWS_PER_READ = 128

const show = ({
  name,
  timing,
  job,
  after,
  next,
  last,
  dropped,
}: StoredScheduleRow): EncodedSchedule => ({
  name,
  timing,
  job,
  after,
  next,
  last,
  ...(dropped && { dropped: { ...dropped } }),
})

export function findSchedule(
  tables: Tables,
  { name, schedule }: Query<'storedSchedule'>,
): QueryResult<'storedSchedule'> {
  const row = tables.storedSchedules.get([name, schedule])
  return { schedule: row && show(row) }
}

export function listSchedules(
  tables: Tables,
  { name, limit, after }: Query<'storedSchedules'>,
  maxBytes: number,
): EncodedSchedule[] {
  const list: EncodedSchedule[] = []
  let bytes = 0
  for (;;) {
    const last = list.at(-1)?.name ?? after
    const count = Math.min(ROWS_PER_READ, limit - list.length)
    // A longer key sorts directly behind its beginning.
    const rows = tables.storedSchedules
      .scan([name], count, last ? [name, last, 0] : [name])
      .filter((row) => (bytes += sizeOfSchedule(row)) <= maxBytes)
    list.push(...rows.map(show))
    if (rows.length < ROWS_PER_READ) return list
  }
}

export function dueSchedules(
  tables: Tables,
  { now, from }: Query<'dueSchedules'>,
): QueryResult<'dueSchedules'> {
  const { storedSchedules, schedulesByNext, schedulesByAfter } = tables
  const counters = countersOf(tables)
  const read = (key: ScheduleEntry): DueSchedule => {
    const row = storedSchedules.get(key)!
    const { queue, name, number, timing, after, next, firedUpTo, job } = row
    const mustWait =
      timing.missed === 'all' &&
      isPiledUp(counters, (it) => queueOf(tables, it), row) &&
      openJobs({ tables }, row).jobs.some(isWaiting)
    return { queue, name, number, timing, after, next, firedUpTo, delay: job.delay ?? 0, mustWait }
  }
  const firstFrom = (key: readonly number[]): number =>
    schedulesByNext.scan([], 1, key).map(read)[0]?.next ?? NO_NEXT
  const due: DueSchedule[] = []
  for (const key of schedulesByNext.scan([], firstFrom(from) <= now ? MAX_DUE : 0, from)) {
    const schedule = read(key)
    if (schedule.next > now) break
    due.push(schedule)
  }
  const ahead = schedulesByAfter.scan([], MAX_DUE, [now + MAX_SKEW]).map(read)
  return { ahead, due, wakeAt: firstFrom([now + 1]), rules: counters.rules ?? 0 }
}

/** The earliest `next` of each queue, among so many schedules that fire first. */
export function nextFirings(tables: Tables, limit: number): Map<string, number> {
  const firings = new Map<string, number>()
  for (const key of tables.schedulesByNext.scan([], limit)) {
    if (firings.has(key[0])) continue
    const { next } = tables.storedSchedules.get(key)!
    if (next === NO_NEXT) break
    firings.set(key[0], next)
  }
  return firings
}
