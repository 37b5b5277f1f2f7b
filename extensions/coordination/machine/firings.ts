// Which firings of a stored schedule run, with the rules `overlapAtStart` and `missedUntilStart`: `overlap` decides when a firing could start, and `missed` until it does.

import { MIN_OUTAGE } from '../outages.ts'
import type { DroppedFirings, Timing } from '../protocol.ts'
import { outagesAt } from './attendance.ts'
import { isPiledUp, isWaiting } from './heap.ts'
import { isHidden } from './hidden.ts'
import { isUnfinished, replaceJob } from './jobs.ts'
import type { JobRow, QueueOutage, QueueRow, StoredScheduleRow as Row } from './tables.ts'
import { isOver } from './timers.ts'
import type { Transaction } from './transaction.ts'

/** A firing looks at this many earlier jobs of its schedule, or until it has found `MAX_OPEN`. */
const MAX_EARLIER = 32
const MAX_OPEN = 3
/** An outage of this many ms also concerns the jobs that were due before it. */
const LONG_OUTAGE = 3_600_000

const NONE: DroppedFirings = { missed: 0, overlapped: 0, replaced: 0 }

export const addDropped = (
  dropped = NONE,
  why: keyof DroppedFirings,
  count: number,
): DroppedFirings => ({ ...dropped, [why]: dropped[why] + count })

/** Counts in the queue, and returns the schedule with its own count. */
export function withDropped(tx: Transaction, row: Row, why: keyof DroppedFirings, count = 1): Row {
  if (count === 0) return row
  const queue = tx.queue(row.queue)
  queue.dropped = addDropped(queue.dropped, why, count)
  return { ...row, dropped: addDropped(row.dropped, why, count) }
}

const isDroppable = ({ firing, attempt, isRequested, isOvertaken }: JobRow): boolean =>
  firing !== undefined && attempt === 0 && isRequested !== true && isOvertaken !== true

export const isInTheWay = (job: JobRow | undefined): job is JobRow =>
  isUnfinished(job) && job.isOvertaken !== true

const firedAt = (job: JobRow): number => job.firedAt ?? job.addedAt!

/** The oldest jobs of a schedule that can matter to a later firing, and the id at which the next search begins. */
export function openJobs(
  { tables }: Pick<Transaction, 'tables'>,
  row: Row,
): { jobs: JobRow[]; from?: number } {
  const { queue, name, lastJobId, openFrom = lastJobId } = row
  if (lastJobId === 0) return { jobs: [] }
  const ids =
    openFrom === lastJobId
      ? [lastJobId]
      : tables.scheduledJobs.scan([queue, name], MAX_EARLIER, [queue, name, openFrom])
  const jobs: JobRow[] = []
  for (const id of ids) {
    const job = tables.jobs.get([queue, id])
    const isOpen = isInTheWay(job) && (row.timing.overlap === 'skip' || isDroppable(job))
    if (isOpen && jobs.push(job) === MAX_OPEN) break
  }
  const from = jobs[0]?.id ?? ids[MAX_EARLIER - 1]
  return from === undefined ? { jobs } : { jobs, from }
}

/** Whether a job has waited in an outage for so many ms, from a time on. A backlog outlasts a short outage. */
export const hasWaited = (
  outages: readonly QueueOutage[],
  { id, due }: { id: number; due: number },
  time: number,
  ms: number,
): boolean =>
  outages.some(
    ({ from, to, lastId }) =>
      id <= lastId && (due > from || to - from >= LONG_OUTAGE) && to - Math.max(from, time) >= ms,
  )

/** The same for `missedAfter`, and a job that has fired at this time. */
function isLate(
  outages: readonly QueueOutage[],
  row: Row,
  { id, firing }: JobRow,
  time: number,
): boolean {
  const { delay = 0 } = row.job
  return hasWaited(outages, { id, due: firing!.due + delay }, time + delay, row.timing.missedAfter)
}

function isMissed(
  { tables }: Transaction,
  outages: readonly QueueOutage[],
  row: Row,
  job: JobRow,
  nextDue: number,
): boolean {
  const { queue, name, timing } = row
  if (timing.missed === 'all' || !isLate(outages, row, job, firedAt(job))) return false
  if (timing.missed === 'skip') return true
  const [id] = tables.scheduledJobs.scan([queue, name], 1, [queue, name, job.id + 1])
  const due = id === undefined ? nextDue : tables.jobs.get([queue, id])!.firing!.due
  return due > job.firing!.due && isLate(outages, row, job, due)
}

interface Firing {
  readonly due: number
  readonly value: Uint8Array
  readonly firedAt: number
  /** When its delay has ended. */
  readonly readyAt: number
}

/** Whether an earlier job is in the way of a firing that was to start at `time`. */
export function overlaps(
  timing: Pick<Timing, 'missed' | 'missedAfter'>,
  time: number,
  readyAt: number,
  job: JobRow,
): boolean {
  const isUnderWay = job.state === 'running' || (job.state === 'delayed' && job.attempt > 0)
  // After an outage, the job may have died long ago, or have begun only after this time.
  const isCatchingUp =
    readyAt - time >= timing.missedAfter || (timing.missed === 'all' && (job.startedAt ?? 0) > time)
  return isUnderWay && !isCatchingUp
}

/** `openJobs` finds only the beginning of a pile. */
function endOfPile({ tables }: Transaction, { queue, name }: Row): JobRow | undefined {
  for (const id of tables.scheduledJobs.page([queue, name], MAX_EARLIER, 0, true)) {
    const job = tables.jobs.get([queue, id])
    if (isWaiting(job) && isDroppable(job)) return job
  }
  return undefined
}

/** After an outage, a firing can come before the tick that ends an earlier delay. */
function isInDelay(tx: Transaction, row: Row, job: JobRow, time: number): boolean {
  if (job.state !== 'delayed' || isOver(tx, ['job', row.queue, job.id])) return false
  const end = firedAt(job) + (row.job.delay ?? 0)
  const hasEndedSinceTick = (tx.clock.wall ?? 0) < end && end <= time
  return !hasEndedSinceTick
}

/** Settles a firing that could start now with the earlier jobs of its schedule. */
export function admit(
  tx: Transaction,
  row: Row,
  firing: Firing,
  earlier: readonly JobRow[],
): { row: Row; needsJob: boolean } {
  const { due, value, readyAt } = firing
  const time = due + (row.job.delay ?? 0)
  if (
    row.timing.overlap === 'skip' &&
    earlier.some((job) => overlaps(row.timing, time, readyAt, job))
  )
    return { row: withDropped(tx, row, 'overlapped'), needsJob: false }
  const waiting = earlier.filter((job) => isDroppable(job) && !isInDelay(tx, row, job, readyAt))
  if (waiting.length === 0 || row.timing.missed === 'all') return { row, needsJob: true }
  const queue = tx.queue(row.queue)
  const outages = outagesAt(tx, queue, time)
  if (row.timing.overlap !== 'skip') {
    const missed = waiting.filter((job) => isMissed(tx, outages, row, job, due))
    // The latest job goes first, because a removal changes the next job with its key.
    for (const job of missed.reverse()) replaceJob(tx, queue, job, undefined)
    if (missed.length > 0 || !isPiledUp(tx.counters, () => queue, row))
      return { row: withDropped(tx, row, 'missed', missed.length), needsJob: true }
  }
  // The job keeps its place, or a long queue would never get to it.
  const job = (earlier.length === MAX_OPEN && endOfPile(tx, row)) || waiting.at(-1)!
  const later = { value, firedAt: firing.firedAt, firing: { schedule: row.name, due } }
  // `replaceJob` would cancel the timer of a delay.
  if (job.state === 'delayed') tx.tables.jobs.set([row.queue, job.id], { ...job, ...later })
  else replaceJob(tx, queue, job, { ...job, ...later })
  const why = isLate(outages, row, job, job.addedAt!) ? 'missed' : 'replaced'
  return {
    row: withDropped(tx, { ...row, last: Math.max(due, row.last ?? 0) }, why),
    needsJob: false,
  }
}

const scheduleOf = (tx: Transaction, { name }: QueueRow, job: JobRow): Row | undefined =>
  tx.allows('missedUntilStart') && isDroppable(job)
    ? tx.tables.storedSchedules.get([name, job.firing!.schedule])
    : undefined

/** No index of the schedules has the counts. */
const saveCounts = ({ tables }: Transaction, row: Row): void =>
  tables.storedSchedules.set([row.queue, row.name], row)

/** Returns false if the job is not to run, now that its delay has ended. */
export function admitDelayed(tx: Transaction, queue: QueueRow, job: JobRow): boolean {
  if (isHidden(tx.tables, queue, job)) return false
  const old = scheduleOf(tx, queue, job)
  if (old === undefined) return true
  const earlier = openJobs(tx, old).jobs.filter(({ id }) => id < job.id)
  const times = { due: job.firing!.due, firedAt: firedAt(job), readyAt: tx.clock.wall ?? 0 }
  const { row, needsJob } = admit(tx, old, { ...times, value: job.value }, earlier)
  if (row !== old) saveCounts(tx, row)
  return needsJob
}

/** Returns false if the job is not to run, now that a worker would take it. */
export function admitWaiting(tx: Transaction, queue: QueueRow, job: JobRow): boolean {
  if (job.firing === undefined) return true
  if (isHidden(tx.tables, queue, job)) return false
  const { outages = [] } = queue
  const row =
    outages.some(({ to }) => to - firedAt(job) >= MIN_OUTAGE) && scheduleOf(tx, queue, job)
  if (!row || !isMissed(tx, outages, row, job, row.next)) return true
  saveCounts(tx, withDropped(tx, row, 'missed'))
  return false
}
