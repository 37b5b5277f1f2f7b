// The states of a job, and the tables that follow from them.

import { MAX_PRIORITY } from '../checks.ts'
import type { EncodedJob, JobChange } from '../protocol.ts'
import type { JobRow, Key, QueueRow, StoredState, Tables } from './tables.ts'
import { cancelTimer } from './timers.ts'
import type { Transaction } from './transaction.ts'

/** Stored keys contain these numbers, which compare faster than names. */
const STATE_CODES = { waiting: 0, blocked: 1, delayed: 2, running: 3, done: 4, failed: 5 }

const orderOf = (queue: string, { state, priority, order }: JobRow): Key => [
  queue,
  STATE_CODES[state],
  state === 'waiting' ? MAX_PRIORITY - priority : 0,
  order,
]

/** Returns the ids of the first jobs in a state. */
export const idsIn = (tables: Tables, queue: string, state: StoredState, limit: number): number[] =>
  tables.jobOrder.scan([queue, STATE_CODES[state]], limit)

const isUnfinished = (job: JobRow | undefined): job is JobRow =>
  job !== undefined && job.state !== 'done' && job.state !== 'failed'

/** Adds, changes or removes a job. The only function that changes a job's state. */
export function replaceJob(
  tx: Transaction,
  queue: QueueRow,
  before: JobRow | undefined,
  after: JobRow | undefined,
): void {
  const { jobs, jobOrder, keyOrder, claims } = tx.tables
  const { name } = queue
  const { id, key, isObserved } = (after ?? before)!
  if (before !== undefined) {
    queue[before.state]--
    jobOrder.delete(orderOf(name, before))
    if (before.session !== undefined) claims.delete([before.session, 'held', before.fence])
    if (before.state === 'delayed') cancelTimer(tx, ['job', name, id])
  }
  if (after === undefined) jobs.delete([name, id])
  else {
    const { state, session, fence } = after
    queue[state]++
    jobs.set([name, id], after)
    jobOrder.set(orderOf(name, after), id)
    if (session !== undefined)
      claims.set([session, 'held', fence], { kind: 'job', name, fence, id })
  }
  if (isObserved) tx.publish('job', name, changeOf(tx, id, after))
  if (key === undefined || isUnfinished(before) === isUnfinished(after)) return
  if (isUnfinished(after)) return keyOrder.set([name, key, after.order], id)
  keyOrder.delete([name, key, before!.order])
  unblock(tx, queue, key)
}

function unblock(tx: Transaction, queue: QueueRow, key: string): void {
  const [id] = tx.tables.keyOrder.scan([queue.name, key], 1)
  const job = id === undefined ? undefined : tx.tables.jobs.get([queue.name, id])
  if (job?.state === 'blocked') replaceJob(tx, queue, job, { ...job, state: 'waiting' })
}

/** The state of a job that has no delay left. */
export function readyState(
  { tables }: Transaction,
  queue: string,
  id: number,
  key: string | undefined,
): StoredState {
  if (key === undefined) return 'waiting'
  const [first = id] = tables.keyOrder.scan([queue, key], 1)
  return first === id ? 'waiting' : 'blocked'
}

export const changeOf = (tx: Transaction, id: number, job: JobRow | undefined): JobChange => ({
  id,
  version: tx.nextFence(),
  job: job && describeJob(tx.tables, job),
})

export function describeJob(tables: Tables, job: JobRow): EncodedJob {
  const { id, value, key, priority, attempt, progress, result, error, session } = job
  const state = job.state === 'blocked' ? 'waiting' : job.state
  const holder = session === undefined ? undefined : tables.sessions.get([session])?.label
  return { id, state, value, key, priority, attempt, holder, progress, result, error }
}
