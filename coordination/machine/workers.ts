// What workers do with a queue.

import type { Command, Report, ReportedState, ResultOf, TakenJob } from '../protocol.ts'
import { idsIn, replaceJob } from './jobs.ts'
import { leftInWindow, useWindow } from './limits.ts'
import { markHolding, touchSession } from './sessions.ts'
import type { JobRow, QueueRow } from './tables.ts'
import { setTimerAfter } from './timers.ts'
import { copyBytes, hasWork, type Transaction } from './transaction.ts'

/** A command takes no further job after this many jobs, or bytes of values. */
const MAX_JOBS = 1024
const MAX_BYTES = 256 * 1024
const MAX_BACKOFF = 3_600_000
/** A job that ends the sessions of this many workers probably kills them. */
const MAX_LOSSES = 10

/** Finishes jobs and takes the next ones, so that a job costs its worker one commit. */
export function work(tx: Transaction, command: Command<'work'>): ResultOf<'work'> {
  const { name, reports, limit, keep, onceFor } = command
  const queue = tx.queue(name)
  const states = reports.map((report) => finish(tx, queue, report, onceFor))
  if (queue.done > keep) forgetDone(tx, queue, Math.min(queue.done - keep, 2 * reports.length))
  const allowed = limit === undefined ? Infinity : leftInWindow(tx, ['rate', name], limit)
  const count = Math.min(command.take, allowed, MAX_JOBS)
  const jobs = count > 0 && hasWork(queue) ? take(tx, queue, command, count) : []
  if (limit !== undefined) useWindow(tx, ['rate', name], limit, jobs.length)
  return { states, jobs, hasMore: hasWork(queue) && jobs.length < allowed }
}

function take(
  tx: Transaction,
  queue: QueueRow,
  { session }: Command<'work'>,
  count: number,
): TakenJob[] {
  touchSession(tx, session)
  markHolding(tx, session.id)
  const taken: TakenJob[] = []
  let bytes = 0
  for (const id of idsIn(tx.tables, queue.name, 'waiting', count)) {
    const job = tx.tables.jobs.get([queue.name, id])!
    bytes += job.value.length + (job.key?.length ?? 0)
    if (bytes > MAX_BYTES && taken.length > 0) break
    const fence = tx.nextFence()
    const attempt = job.attempt + 1
    replaceJob(tx, queue, job, { ...job, state: 'running', session: session.id, fence, attempt })
    taken.push([id, fence, attempt, job.value, job.key])
  }
  return taken
}

/** Returns the job only while the attempt with this fence holds it. */
function heldJob(tx: Transaction, name: string, id: number, fence: number): JobRow | undefined {
  const job = tx.tables.jobs.get([name, id])
  return job?.state === 'running' && job.fence === fence ? job : undefined
}

function finish(
  tx: Transaction,
  queue: QueueRow,
  { id, fence, result, error, isFinal = false }: Report,
  onceFor: number,
): ReportedState | undefined {
  const job = heldJob(tx, queue.name, id, fence)
  if (job === undefined) return undefined
  if (result === undefined) return fail(tx, queue, job, error, isFinal)
  queue.completed++
  replaceJob(tx, queue, job, {
    ...job,
    state: 'done',
    order: ++queue.lastOrder,
    session: undefined,
    result: result.length === 0 ? undefined : copyBytes(result),
    error,
  })
  if (job.once !== undefined) setTimerAfter(tx, ['once', queue.name, job.once], onceFor)
  return 'done'
}

function fail(
  tx: Transaction,
  queue: QueueRow,
  job: JobRow,
  error: string | undefined,
  isFinal: boolean,
): ReportedState {
  const errors = job.errors + 1
  const state = isFinal || errors >= job.attempts ? 'failed' : 'delayed'
  replaceJob(tx, queue, job, { ...job, state, session: undefined, errors, error })
  if (state === 'delayed') setTimerAfter(tx, ['job', queue.name, job.id], backoffOf(job))
  return state
}

const backoffOf = ({ backoff, errors }: JobRow): number =>
  Math.max(backoff, Math.min(backoff * (1 << Math.min(errors, 30)), MAX_BACKOFF))

function forgetDone(tx: Transaction, queue: QueueRow, count: number): void {
  for (const id of idsIn(tx.tables, queue.name, 'done', count)) {
    replaceJob(tx, queue, tx.tables.jobs.get([queue.name, id]), undefined)
  }
}

/** Puts a running job back in its old place. `isLost`: its session has ended. */
export function releaseJob(tx: Transaction, name: string, id: number, isLost: boolean): void {
  const job = tx.tables.jobs.get([name, id])!
  const queue = tx.queue(name)
  const losses = job.losses + (isLost ? 1 : 0)
  if (losses < MAX_LOSSES) {
    return replaceJob(tx, queue, job, { ...job, state: 'waiting', session: undefined, losses })
  }
  const error = `${MAX_LOSSES} workers died during this job, or blocked for longer than their sessionTimeout`
  fail(tx, queue, job, error, true)
}

export function setProgress(tx: Transaction, command: Command<'progress'>): undefined {
  const { name, id, fence, progress } = command
  const job = heldJob(tx, name, id, fence)
  if (job === undefined) return
  replaceJob(tx, tx.queue(name), job, { ...job, progress: copyBytes(progress) })
}
