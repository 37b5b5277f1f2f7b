// Schedules that live in the cluster. No rule works out a time, because servers may differ in their data of time zones.

import {
  MAX_SCHEDULES,
  MAX_SKEW,
  type Command,
  type NewJob,
  type ResultOf,
  type Timing,
} from '../protocol.ts'
import { gapFrom, split, withGap } from './gaps.ts'
import { isUnfinished } from './jobs.ts'
import { addJob, removeJob } from './queues.ts'
import type { StoredScheduleRow as Row } from './tables.ts'
import { copyBytes, type Transaction } from './transaction.ts'

/** Adds, changes or removes a schedule. The only function that writes its tables. */
export function replaceSchedule(tx: Transaction, old: Row | undefined, row: Row | undefined): void {
  const { storedSchedules, schedulesByNext, schedulesByAfter } = tx.tables
  const key = [(row ?? old)!.queue, (row ?? old)!.name] as const
  const queue = tx.queue(key[0])
  queue.schedules = (queue.schedules ?? 0) + Number(row !== undefined) - Number(old !== undefined)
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
  when: typeof when === 'string' ? when : { every: when.every },
  timeZone,
  missed,
  missedAfter,
  overlap,
})

/** The same times keep their `next`, so each process may set a schedule at its start, and no missed firing is lost. */
export function setSchedule(tx: Transaction, command: Command<'setSchedule'>): boolean {
  const { name: queue, schedule: name } = command
  const old = tx.tables.storedSchedules.get([queue, name])
  if (old === undefined && (tx.queue(queue).schedules ?? 0) >= MAX_SCHEDULES) return false
  const [timing, job] = [copyTiming(command.timing), copyJob(command.job)]
  const kept = old !== undefined && hasSameTimes(old.timing, timing) ? old : undefined
  const { after, next } = kept ?? command
  const number = kept?.number ?? tx.nextFence()
  const { last, lastJobId = 0, firedUpTo = 0, gaps = [] } = old ?? {}
  replaceSchedule(tx, old, {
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
  })
  return true
}

export function deleteSchedule(
  tx: Transaction,
  { name, schedule, removeJobs }: Command<'deleteSchedule'>,
): boolean {
  const old = tx.tables.storedSchedules.get([name, schedule])
  if (old !== undefined) replaceSchedule(tx, old, undefined)
  const ids = removeJobs ? tx.tables.scheduledJobs.scan([name, schedule]) : []
  // The latest job goes first, or each removal would pass its key on.
  for (const id of ids.reverse()) removeJob(tx, name, id)
  return old !== undefined
}

export function runSchedule(
  tx: Transaction,
  { name, schedule, at }: Command<'runSchedule'>,
): number | undefined {
  const old = tx.tables.storedSchedules.get([name, schedule])
  if (old === undefined) return undefined
  // Handlers take `due` as an idempotency key, so two runs in one millisecond must differ.
  const row = withJob(tx, old, Math.max(at, (old.last ?? 0) + 1), at)
  replaceSchedule(tx, old, row)
  return row.lastJobId
}

/** Ignores a schedule that has changed since the server read it. So any server may send this, any number of times. */
export function advanceSchedules(
  tx: Transaction,
  { advances, at }: Command<'advanceSchedules'>,
): ResultOf<'advanceSchedules'> {
  let usedUp: ResultOf<'advanceSchedules'>
  for (const [was, number, after, next, fires] of advances) {
    const key = tx.tables.schedulesByNext.get([was, number])
    if (key === undefined) continue
    const old = tx.tables.storedSchedules.get(key)!
    const used = fires ? useTime(old, after) : undefined
    const moved = { ...old, after, next, ...used }
    replaceSchedule(tx, old, used === undefined ? moved : withJob(tx, moved, after, at))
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

/** Adds the job for a time, unless `overlap` skips it. */
function withJob(tx: Transaction, row: Row, due: number, at: number): Row {
  const {
    queue,
    name,
    timing: { overlap },
  } = row
  if (overlap === 'skip' && isUnfinished(tx.tables.jobs.get([queue, row.lastJobId]))) return row
  // The key also keeps a job apart from a removed one, and from that of a deleted schedule.
  const job = overlap === 'allow' ? row.job : { key: `schedule:${name}`, ...row.job }
  return {
    ...row,
    last: due,
    lastJobId: addJob(tx, tx.queue(queue), job, at, { schedule: name, due }),
  }
}
