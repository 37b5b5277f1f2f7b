// What producers and operators do with a queue.

import type { Command, JobChange, NewJob } from '../protocol.ts'
import { changeOf, readyState, replaceJob } from './jobs.ts'
import type { QueueRow } from './tables.ts'
import { setTimerAfter } from './timers.ts'
import { copyBytes, type Transaction } from './transaction.ts'

export function addJob(tx: Transaction, queue: QueueRow, job: NewJob): number {
  const { key, once, delay = 0, priority = 0, attempts = 3, backoff = 1000 } = job
  const { name } = queue
  const known = once === undefined ? undefined : tx.tables.once.get([name, once])
  if (known !== undefined) return known
  const id = ++queue.lastId
  replaceJob(tx, queue, undefined, {
    id,
    state: delay > 0 ? 'delayed' : readyState(tx, name, id, key),
    order: ++queue.lastOrder,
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
  })
  if (once !== undefined) tx.tables.once.set([name, once], id)
  if (delay > 0) setTimerAfter(tx, ['job', name, id], delay)
  return id
}

export function endDelay(tx: Transaction, name: string, id: number): void {
  const job = tx.tables.jobs.get([name, id])!
  replaceJob(tx, tx.queue(name), job, { ...job, state: readyState(tx, name, id, job.key) })
}

export function retryJob(tx: Transaction, { name, id }: Command<'retry'>): boolean {
  const job = tx.tables.jobs.get([name, id])
  if (job?.state !== 'failed') return false
  const queue = tx.queue(name)
  const state = readyState(tx, name, id, job.key)
  replaceJob(tx, queue, job, { ...job, state, order: ++queue.lastOrder, errors: 0, losses: 0 })
  return true
}

export function removeJob(tx: Transaction, { name, id }: Command<'remove'>): boolean {
  const job = tx.tables.jobs.get([name, id])
  if (job === undefined) return false
  replaceJob(tx, tx.queue(name), job, undefined)
  // A job that is done has had its effect: its `once` stays until its timer fires.
  if (job.once !== undefined && job.state !== 'done') tx.tables.once.delete([name, job.once])
  return true
}

export function observeJob(tx: Transaction, { name, id }: Command<'observe'>): JobChange {
  const job = tx.tables.jobs.get([name, id])
  if (job?.isObserved === false) tx.tables.jobs.set([name, id], { ...job, isObserved: true })
  return changeOf(tx, id, job)
}
