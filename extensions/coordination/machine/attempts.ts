// How attempts end.

import { LONE_SURROGATE } from '../checks.ts'
import type { Command, QueueTotals, Report, ReportedState } from '../protocol.ts'
import { releaseRemoved, replaceJob } from './jobs.ts'
import { releaseOnce } from './once.ts'
import { trim } from './retention.ts'
import type { JobRow, QueueRow } from './tables.ts'
import { setTimerAfter } from './timers.ts'
import { copyBytes, type Transaction, type Writable } from './transaction.ts'

const MAX_BACKOFF = 3_600_000
const MAX_LOSSES = 3
const MAX_LOSSES_02 = 10
/** Milliseconds before a strong suspect runs, doubling: the processes that it has killed can restart meanwhile. */
const SUSPECT_BACKOFF = 5000

/** What one command adds to the totals of its queue. */
export type Tally = Writable<Omit<QueueTotals, 'failures'>>

export const NO_TOTALS: QueueTotals = {
  started: 0,
  waitTime: 0,
  ended: 0,
  runTime: 0,
  errors: 0,
  losses: 0,
}

export function addTotals(tx: Transaction, queue: QueueRow, tally: Tally): void {
  if (!tx.allows('queueTotals')) return
  const { totals = NO_TOTALS } = queue
  queue.totals = {
    ...totals,
    started: totals.started + tally.started,
    waitTime: totals.waitTime + tally.waitTime,
    ended: totals.ended + tally.ended,
    runTime: totals.runTime + tally.runTime,
    errors: totals.errors + tally.errors,
    losses: totals.losses + tally.losses,
  }
}

export const timeBetween = (from: number | undefined, to: number | undefined): number =>
  from === undefined || to === undefined ? 0 : Math.max(0, to - from)

/** Returns the job only while the attempt with this fence holds it. */
function heldJob(tx: Transaction, name: string, id: number, fence: number): JobRow | undefined {
  const job = tx.tables.jobs.get([name, id])
  return job?.state === 'running' && job.fence === fence ? job : undefined
}

export function finish(
  tx: Transaction,
  queue: QueueRow,
  { session, onceFor, at }: Command<'work'>,
  report: Report,
  tally: Tally,
): ReportedState | undefined {
  const { id, fence, result, error } = report
  const job = heldJob(tx, queue.name, id, fence)
  if (job === undefined) {
    const claim = tx.tables.claims.get([session.id, 'removed', fence])
    if (claim?.kind === 'removed') releaseRemoved(tx, claim)
    return undefined
  }
  tally.ended++
  tally.runTime += timeBetween(job.startedAt, at)
  if (result === undefined) {
    tally.errors++
    return fail(tx, queue, job, report, at)
  }
  queue.completed++
  const done: Writable<JobRow> = {
    ...job,
    state: 'done',
    order: ++queue.lastOrder,
    session: undefined,
    result: result.length === 0 ? undefined : copyBytes(result),
    error,
  }
  if (at !== undefined) done.finishedAt = at
  if (job.failure !== undefined) done.failure = undefined
  if (job.trace !== undefined) done.trace = undefined
  replaceJob(tx, queue, job, done)
  const endsNow = job.onceUntil === 'end' || (tx.allows('onceForZero') && onceFor === 0)
  releaseOnce(tx, queue.name, job, endsNow ? undefined : onceFor)
  return 'done'
}

/** Whether an error of the running attempt fails the job for good. */
export const isLastAttempt = ({ errors, attempts }: JobRow): boolean => errors + 1 >= attempts

function fail(
  tx: Transaction,
  queue: QueueRow,
  job: JobRow,
  { error, isFinal = false, failure, retryAfter = backoffOf(job) }: Omit<Report, 'id' | 'fence'>,
  at: number | undefined,
): ReportedState {
  const errors = job.errors + 1
  const state = isFinal || isLastAttempt(job) ? 'failed' : 'delayed'
  const details = tx.allows('jobDetails') && {
    failure: failure && copyBytes(failure),
    ...(state === 'failed' && { order: ++queue.lastOrder, finishedAt: at }),
  }
  replaceJob(tx, queue, job, { ...job, state, session: undefined, errors, error, ...details })
  if (state === 'failed' && job.onceUntil === 'end') releaseOnce(tx, queue.name, job)
  if (state === 'delayed') setTimerAfter(tx, ['job', queue.name, job.id], retryAfter)
  else if (tx.allows('troubleReports')) {
    const { totals = NO_TOTALS } = queue
    queue.totals = { ...totals, failures: (totals.failures ?? 0) + 1 }
    tx.report({ kind: 'failed', queue: queue.name, id: job.id, detail: excerptOf(error) })
  }
  return state
}

const EXCERPT_LENGTH = 200

/** Sessions keep results, so a text in one must be short, and end with a whole character. */
const excerptOf = (text = ''): string => text.slice(0, EXCERPT_LENGTH).replace(LONE_SURROGATE, '')

const doubled = (backoff: number, times: number): number =>
  Math.max(backoff, Math.min(backoff * (1 << Math.min(times, 30)), MAX_BACKOFF))

/** From 0 to 1, the same on all servers, and far apart for neighbours. */
const scatter = (fence: number): number => (Math.imul(fence, 0x9e3779b1) >>> 0) / 2 ** 32

const backoffOf = ({ backoff, errors, jitter = 0, fence }: JobRow): number =>
  doubled(backoff, errors) * (1 - jitter * scatter(fence))

/** Puts a running job back in its old place. */
export function releaseJob(tx: Transaction, name: string, id: number): void {
  const job = tx.tables.jobs.get([name, id])!
  replaceJob(tx, tx.queue(name), job, { ...job, state: 'waiting', session: undefined })
}

/** The session of a running job has ended. One death is usually not the fault of a job, but two may be. */
export function loseJob(tx: Transaction, name: string, id: number): void {
  const job = tx.tables.jobs.get([name, id])!
  const queue = tx.queue(name)
  const { maxLosses = tx.allows('maxLosses') ? MAX_LOSSES : MAX_LOSSES_02 } = job
  const losses = job.losses + 1
  addTotals(tx, queue, { ...NO_TOTALS, losses: 1 })
  if (tx.allows('troubleReports')) {
    queue.lostAt = tx.clock.wall
    const worker = tx.tables.sessions.get([job.session!])?.label
    tx.report({ kind: 'lost', queue: name, id, detail: excerptOf(worker) })
  }
  if (losses >= maxLosses) {
    const workers = losses === 1 ? 'a worker' : `${losses} workers`
    const error = `${workers} died during this job, or blocked for longer than their sessionTimeout`
    fail(tx, queue, job, { error, isFinal: true }, tx.clock.wall)
    return trim(tx, queue)
  }
  const lost = { ...job, session: undefined, losses }
  if (!tx.allows('suspects')) return replaceJob(tx, queue, job, { ...lost, state: 'waiting' })
  const strongFrom = Math.min(2, maxLosses - 1)
  if (losses < strongFrom)
    return replaceJob(tx, queue, job, { ...lost, state: 'waiting', suspicion: 'weak' })
  replaceJob(tx, queue, job, { ...lost, state: 'delayed', suspicion: 'strong' })
  setTimerAfter(tx, ['job', name, id], doubled(SUSPECT_BACKOFF, losses - strongFrom))
}

export function setProgress(tx: Transaction, command: Command<'progress'>): undefined {
  const { name, id, fence, progress } = command
  const job = heldJob(tx, name, id, fence)
  if (job === undefined) return
  replaceJob(tx, tx.queue(name), job, { ...job, progress: copyBytes(progress) })
}
