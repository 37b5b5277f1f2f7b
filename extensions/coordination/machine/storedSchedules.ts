// Schedules that live in the cluster. No rule works out a time, because servers may differ in their data of time zones.

import {
  beginsAtOnce,
  MAX_SCHEDULES,
  MAX_SKEW,
  NO_NEXT,
  UNPLANNED,
  type Bounds,
  type Command,
  type NewJob,
  type ResultOf,
  type SetSchedule,
  type Timing,
} from '../protocol.ts'
import { admit, isInTheWay, openJobs, withDropped } from './firings.ts'
import { gapFrom, split, withGap } from './gaps.ts'
import { costOf, fits, reserve } from './heap.ts'
import { keyOf, overtake, startOvertaking } from './overtaking.ts'
import { addJob } from './queues.ts'
import { crowding, removeJobsOf } from './sweep.ts'
import type { StoredScheduleRow as Row } from './tables.ts'
import { copyBytes, type Transaction } from './transaction.ts'

/** Adds, changes or removes a schedule. The only function that writes its indexes. */
export function replaceSchedule(tx: Transaction, old: Row | undefined, row: Row | undefined): void {
  const { storedSchedules, schedulesByNext, schedulesByAfter } = tx.tables
  const key = [(row ?? old)!.queue, (row ?? old)!.name] as const
  const queue = tx.queue(key[0])
  queue.schedules = (queue.schedules ?? 0) + Number(row !== undefined) - Number(old !== undefined)
  reserve(tx, old, row)
  if (old !== undefined) {
    schedulesByNext.delete([old.next, old.number])
    schedulesByAfter.delete([old.after ?? 0, old.number])
  }
  if (row === undefined) return storedSchedules.delete(key)
  storedSchedules.set(key, row)
  schedulesByNext.set([row.next, row.number], key)
  schedulesByAfter.set([row.after ?? 0, row.number], key)
}

const hasSameTimes = (a: Timing, b: Timing): boolean =>
  JSON.stringify(a.when) === JSON.stringify(b.when) && a.timeZone === b.timeZone

const hasSameBounds = (a: Bounds, b: Bounds): boolean =>
  a.startAt === b.startAt && a.endAt === b.endAt

/** Where a schedule goes on after a change of its bounds, so that no firing is lost or comes early. `undefined` if it begins anew. */
function withinBounds(
  { timing, after = 0, next }: Row,
  { startAt = 0, endAt = NO_NEXT }: Bounds,
): Pick<Row, 'after' | 'next'> | undefined {
  const formerStart = timing.startAt ?? 0
  const beginsSooner = startAt < formerStart && after < formerStart
  if (next === UNPLANNED || next < startAt || beginsSooner) return undefined
  if (next === NO_NEXT && endAt > (timing.endAt ?? NO_NEXT)) return undefined
  return { after, next: next > endAt ? NO_NEXT : next }
}

const JOB_FIELDS = [
  'key',
  'delay',
  'priority',
  'attempts',
  'backoff',
  'jitter',
  'maxLosses',
  'trace',
] as const

/** Leaves out whatever else the command has, such as a `once` that would swallow each later job. */
const copyJob = (job: NewJob): NewJob => ({
  value: copyBytes(job.value),
  ...Object.fromEntries(
    JOB_FIELDS.filter((it) => job[it] !== undefined).map((it) => [it, job[it]]),
  ),
})

const copyTiming = ({ when, timeZone, missed, missedAfter, overlap }: Timing): Timing => ({
  when:
    typeof when === 'string'
      ? when
      : { every: when.every, ...(beginsAtOnce(when) && { immediately: true }) },
  timeZone,
  missed,
  missedAfter,
  overlap,
})

const copyBounds = ({ startAt, endAt }: Bounds): Bounds => ({
  ...(startAt !== undefined && { startAt }),
  ...(endAt !== undefined && { endAt }),
})

/** The same times keep their `next`, so each process may set a schedule at its start, and no missed firing is lost. */
export function setSchedule(tx: Transaction, command: SetSchedule): ResultOf<'setSchedule'> {
  const { name: queue, schedule: name } = command
  const old = tx.tables.storedSchedules.get([queue, name])
  if (old === undefined && (tx.queue(queue).schedules ?? 0) >= MAX_SCHEDULES) return false
  const bounds = command.type === 'setBoundedSchedule' && copyBounds(command.timing)
  const [timing, job] = [{ ...copyTiming(command.timing), ...bounds }, copyJob(command.job)]
  const similar = old !== undefined && hasSameTimes(old.timing, timing) ? old : undefined
  const kept = similar && hasSameBounds(similar.timing, timing) ? similar : undefined
  const { after, next } = kept ?? (similar && withinBounds(similar, timing)) ?? command
  const number = kept?.number ?? tx.nextFence()
  const { last, lastJobId = 0, firedUpTo = 0, gaps = [] } = old ?? {}
  const row = {
    ...old,
    queue,
    name,
    timing,
    job,
    number,
    after,
    next,
    last,
    lastJobId,
    firedUpTo,
    gaps,
    ...(tx.allows('scheduleMemory') && { cost: costOf({ name, timing, job }) }),
  }
  if (!fits(tx, old, row)) return null
  replaceSchedule(tx, old, startOvertaking(tx, old, row))
  return true
}

export function deleteSchedule(
  tx: Transaction,
  { name, schedule, removeJobs }: Command<'deleteSchedule'>,
): boolean {
  const old = tx.tables.storedSchedules.get([name, schedule])
  if (old !== undefined) replaceSchedule(tx, old, undefined)
  if (removeJobs) removeJobsOf(tx, name, schedule)
  return old !== undefined
}

export function runSchedule(
  tx: Transaction,
  { name, schedule, at }: Command<'runSchedule'>,
): number | undefined {
  const old = tx.tables.storedSchedules.get([name, schedule])
  if (old === undefined) return undefined
  // Handlers take `due` as an idempotency key, so two runs in one millisecond must differ.
  const row = withJob(tx, overtake(tx, old), Math.max(at, (old.last ?? 0) + 1), at)
  replaceSchedule(tx, old, row)
  const key = [name, row.lastJobId]
  if (tx.allows('missedUntilStart'))
    tx.tables.jobs.set(key, { ...tx.tables.jobs.get(key)!, isRequested: true })
  return row.lastJobId
}

/** Ignores a schedule that has changed since the server read it. So any server may send this, any number of times. */
export function advanceSchedules(
  tx: Transaction,
  { advances, at }: Command<'advanceSchedules'>,
): ResultOf<'advanceSchedules'> {
  let usedUp: ResultOf<'advanceSchedules'>
  for (const [was, number, after, next, fires, missed = 0, replaced = 0] of advances) {
    const key = tx.tables.schedulesByNext.get([was, number])
    if (key === undefined) continue
    const old = tx.tables.storedSchedules.get(key)!
    const used = fires ? useTime(old, after) : undefined
    let moved: Row = { ...old, after, next, ...used }
    if (tx.allows('droppedCounts'))
      moved = withDropped(tx, withDropped(tx, moved, 'missed', missed), 'replaced', replaced)
    replaceSchedule(
      tx,
      old,
      used === undefined ? moved : withFiring(tx, overtake(tx, moved), after, at),
    )
    const { queue, name, firedUpTo } = old
    if (fires && used === undefined && firedUpTo > after + MAX_SKEW)
      usedUp = { queue, name, firedUpTo }
  }
  return usedUp
}

/** Returns `undefined` if this time may have fired: under an earlier timing, or by a clock that was ahead. */
function useTime(
  { after, next, firedUpTo, gaps }: Row,
  due: number,
): Pick<Row, 'firedUpTo' | 'gaps'> | undefined {
  const follows = (time: number): boolean => after === time && next === due
  if (due > firedUpTo)
    return { firedUpTo: due, gaps: follows(firedUpTo) ? gaps : withGap(gaps, [firedUpTo, due]) }
  const gap = gapFrom(gaps, due)
  if (gap === undefined || due <= gap[0]) return undefined
  return { firedUpTo, gaps: split(gaps, gap, due, follows(gap[0])) }
}

function withFiring(tx: Transaction, old: Row, due: number, at: number): Row {
  if (!tx.allows('overlapAtStart')) return withJob(tx, old, due, at)
  tx.queue(old.queue).lastDue = due
  const { value, delay = 0 } = old.job
  const { jobs, from } = openJobs(tx, old)
  // The delay counts from the due time, so that a late firing stays in step with the next one.
  const firedAt = Math.min(at, Math.max(due, at - delay))
  // A delayed job meets the earlier ones when its delay ends.
  const { row, needsJob } = admit(
    tx,
    old,
    { due, value, firedAt, readyAt: at },
    firedAt + delay > at ? [] : jobs,
  )
  return needsJob ? withNewJob(tx, row, { due, at, firedAt }, from) : row
}

/** Adds the job for a time, unless the latest one is unfinished and `overlap` skips it. */
function withJob(tx: Transaction, row: Row, due: number, at: number): Row {
  const { queue, timing, lastJobId, openFrom = lastJobId } = row
  if (timing.overlap !== 'skip') return withNewJob(tx, row, { due, at }, openFrom || undefined)
  if (isInTheWay(tx.tables.jobs.get([queue, lastJobId]))) return row
  // The latest job may have been dropped at the end of its delay.
  const open = tx.allows('overlapAtStart') ? openJobs(tx, row).jobs.at(-1) : undefined
  return open ? { ...row, lastJobId: open.id } : withNewJob(tx, row, { due, at })
}

function withNewJob(
  tx: Transaction,
  row: Row,
  { due, at, firedAt = at }: { due: number; at: number; firedAt?: number },
  openFrom?: number,
): Row {
  const { queue, name } = row
  const key = keyOf(row)
  const job = key === undefined ? row.job : { key, ...row.job }
  const crowd = tx.allows('scheduleJobCounts') ? crowding(tx, row) : undefined
  const delay = (job.delay ?? 0) - (at - firedAt)
  const lastJobId = addJob(tx, tx.queue(queue), { ...job, delay }, at, {
    ...(firedAt < at && { firedAt }),
    firing: { schedule: name, due },
    ...(crowd?.isCrowded && { isCounted: true }),
  })
  return {
    ...row,
    last: due,
    lastJobId,
    ...(crowd && { ...crowd, openFrom: openFrom ?? lastJobId }),
  }
}
