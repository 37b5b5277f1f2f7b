// What producers and operators do with a queue.

import { isDate, isTrace } from '../checks.ts'
import {
  LISTEN_PERIOD,
  type Command,
  type JobChange,
  type NewJob,
  type ResultOf,
} from '../protocol.ts'
import { admitDelayed } from './firings.ts'
import { isHidden, visibleJob } from './hidden.ts'
import { changeOf, holdsKey, processOf, readyState, replaceJob } from './jobs.ts'
import { assignOnce, idByOnce, releaseOnce } from './once.ts'
import type { JobRow, QueueRow } from './tables.ts'
import { dueJobs, setTimerAfter, setTimerOn } from './timers.ts'
import { copyBytes, type Transaction, type Writable } from './transaction.ts'
import { without } from './version02.ts'

export function addJob(
  tx: Transaction,
  queue: QueueRow,
  job: NewJob,
  at?: number,
  scheduled?: Pick<JobRow, 'firing' | 'firedAt' | 'isCounted' | 'cron'>,
): number {
  const { key, once, delay = 0 } = job
  const { name } = queue
  const known = once === undefined ? undefined : idByOnce(tx, name, once)
  if (known !== undefined) {
    if (!tx.allows('replace') || job.replace !== true) return known
    const state = tx.tables.jobs.get([name, known])?.state
    if (state !== 'running' && state !== 'done') removeJob(tx, name, known)
  }
  skipLostIds(tx, queue)
  const id = ++queue.lastId
  const state = delay > 0 ? 'delayed' : readyState(tx, name, id, key)
  const row = rowOf(job, { id, state, order: ++queue.lastOrder, addedAt: at })
  if (tx.allows('traces') && isTrace(job.trace)) row.trace = job.trace
  if (tx.allows('onceUntil') && job.onceUntil !== undefined) row.onceUntil = job.onceUntil
  if (scheduled !== undefined) Object.assign(row, scheduled)
  replaceJob(
    tx,
    queue,
    undefined,
    tx.allows('jobDetails') ? row : without(row, 'addedAt', 'startedAt', 'finishedAt'),
  )
  if (once !== undefined) assignOnce(tx, name, once, id)
  // Earlier rules accept any `date`, and may have stored it with a schedule.
  const date = tx.allows('dates') && isDate(job.date) ? job.date : undefined
  if (delay > 0 && date !== undefined) setTimerOn(tx, ['job', name, id], date)
  else if (delay > 0) setTimerAfter(tx, ['job', name, id], delay)
  return id
}

/** Only the log of a restored or recovered cluster gets this far. */
const RESTORED_INDEX = 2 ** 40

/** The lost cluster went on after its backup, and its ids may be keys in other systems. */
function skipLostIds(tx: Transaction, queue: QueueRow): void {
  const { index } = tx.position
  if (!tx.allows('skipLostIds') || index < RESTORED_INDEX) return
  queue.lastId = Math.max(queue.lastId, index - 1)
  queue.lastOrder = Math.max(queue.lastOrder, queue.lastId)
}

function rowOf(
  job: NewJob,
  { id, state, order, addedAt }: Pick<JobRow, 'id' | 'state' | 'order' | 'addedAt'>,
): Writable<JobRow> {
  const { key, once, priority = 0, attempts = 3, backoff = 1000 } = job
  const row: Writable<JobRow> = {
    id,
    state,
    order,
    value: copyBytes(job.value),
    key,
    once,
    priority,
    attempts,
    backoff,
    attempt: 0,
    errors: 0,
    losses: 0,
    fence: 0,
    session: undefined,
    progress: undefined,
    result: undefined,
    error: undefined,
    isObserved: false,
    // A copy that adds no field is much faster.
    addedAt,
    startedAt: undefined,
    finishedAt: undefined,
  }
  if (job.jitter !== undefined) row.jitter = job.jitter
  if (job.maxLosses !== undefined) row.maxLosses = job.maxLosses
  return row
}

export function addJobs(
  tx: Transaction,
  { name, jobs, at, marksKnown }: Command<'add'>,
): ResultOf<'add'> {
  const queue = tx.queue(name)
  return jobs.map((job) => {
    const { lastId } = queue
    const id = addJob(tx, queue, job, at)
    return marksKnown === true && id <= lastId ? -id : id
  })
}

/** Events cost every server time, so they end unless a listener asks again. */
export function listen(tx: Transaction, name: string): undefined {
  tx.queue(name).hasListeners = true
  setTimerAfter(tx, ['listen', name], LISTEN_PERIOD)
}

export function endDelay(tx: Transaction, name: string, id: number): void {
  const job = tx.tables.jobs.get([name, id])!
  if (!admitDelayed(tx, tx.queue(name), job)) return replaceJob(tx, tx.queue(name), job, undefined)
  const state = readyState(tx, name, id, job.key)
  const order = holdsKey(job) ? job.order : ++tx.queue(name).lastOrder
  replaceJob(tx, tx.queue(name), job, { ...job, state, order, ...readyAt(tx) })
}

/** A worker takes jobs faster than ticks end their delays. */
export function endDueDelays(tx: Transaction, { name, delayed }: QueueRow, most: number): void {
  if (!tx.allows('dueTimes') || delayed === 0 || most === 0) return
  for (const id of dueJobs(tx, name, most)) endDelay(tx, name, id)
}

/** The rule `commandsOf03` accepts a retry with any `at`, so no check has seen it. */
const readyAt = (tx: Transaction, at?: number) =>
  tx.allows('readyAt') && { readyAt: Number.isSafeInteger(at) ? at : tx.clock.wall }

export function retryJob(tx: Transaction, name: string, id: number, at?: number): boolean {
  const job = visibleJob(tx.tables, name, id)
  if (job?.state !== 'failed') return false
  const queue = tx.queue(name)
  const state = readyState(tx, name, id, job.key)
  const cleared = tx.allows('jobDetails') && { place: undefined, finishedAt: undefined }
  replaceJob(tx, queue, job, {
    ...job,
    state,
    order: ++queue.lastOrder,
    errors: 0,
    losses: 0,
    ...cleared,
    ...readyAt(tx, at),
  })
  return true
}

export function removeJob(tx: Transaction, name: string, id: number): boolean {
  const job = tx.tables.jobs.get([name, id])
  if (job === undefined) return false
  replaceJob(tx, tx.queue(name), job, undefined)
  const process = processOf(tx, job)
  if (process !== undefined) tx.publish('process', process, true)
  // A job that is done has had its effect: its `once` stays until its timer fires.
  if (job.state !== 'done') releaseOnce(tx, name, job)
  return !isHidden(tx.tables, tx.queue(name), job)
}

/** Forgets the text even if its job is done, so that the caller can use it again. */
export function removeByOnce(tx: Transaction, { name, once }: Command<'removeByOnce'>): boolean {
  const id = idByOnce(tx, name, once)
  if (id === undefined) return false
  removeJob(tx, name, id)
  assignOnce(tx, name, once)
  return true
}

export function observeJob(tx: Transaction, { name, id }: Command<'observe'>): JobChange {
  const job = visibleJob(tx.tables, name, id)
  if (job?.isObserved === false) tx.tables.jobs.set([name, id], { ...job, isObserved: true })
  return changeOf(tx, id, job)
}
