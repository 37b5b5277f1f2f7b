// What operators do with many jobs, a portion in each command.

import type { Command, Portion, ResultOf } from '../protocol.ts'
import { isHidden } from './hidden.ts'
import { idsIn, jobsIn, waitingByPriority } from './jobs.ts'
import { removeJob, retryJob } from './queues.ts'
import { replaceSchedule } from './storedSchedules.ts'
import type { JobRow, StoredState, Tables } from './tables.ts'
import { cancelTimer } from './timers.ts'
import { PORTION, queueOf, type Transaction } from './transaction.ts'

function* candidates(tables: Tables, name: string, state: StoredState): Generator<JobRow> {
  // Blocked jobs go first, or each removal would let one of them start.
  yield* jobsIn(tables, name, state === 'waiting' ? 'blocked' : state, PORTION)
  if (state === 'waiting') yield* waitingByPriority(tables, name, PORTION)
}

export function changeAll(
  tx: Transaction,
  command: Command<'retryAll' | 'removeAll'>,
): ResultOf<'removeAll'> {
  const { name, upTo = queueOf(tx.tables, name).lastOrder } = command
  const isRetry = command.type === 'retryAll'
  const change = (id: number) =>
    isRetry ? retryJob(tx, name, id, command.at) : removeJob(tx, name, id)
  const queue = queueOf(tx.tables, name)
  let [count, hidden] = [0, 0]
  for (const job of candidates(tx.tables, name, isRetry ? 'failed' : command.state)) {
    if (isHidden(tx.tables, queue, job)) {
      removeJob(tx, name, job.id)
      hidden++
    } else if (job.order <= upTo && change(job.id)) count++
    if (count + hidden === PORTION) break
  }
  return { count, hasMore: count + hidden === PORTION, upTo }
}

const STATES = ['blocked', 'waiting', 'delayed', 'running', 'failed', 'done'] as const

export function deleteQueue(tx: Transaction, name: string): Portion {
  const { tables } = tx
  // Schedules go first, or they would add further jobs.
  const schedules = tables.storedSchedules.scan([name], PORTION)
  for (const schedule of schedules) replaceSchedule(tx, schedule, undefined)
  if (schedules.length === PORTION) return { count: 0, hasMore: true }
  let count = 0
  for (const state of STATES) {
    const ids = idsIn(tables, name, state, PORTION - tx.removedJobs)
    for (const id of ids) if (removeJob(tx, name, id)) count++
  }
  const hasJobs = tx.removedJobs === PORTION
  const types = ['once', 'rate', 'trim', 'age', 'expire', 'listen', ...(hasJobs ? [] : ['sweep'])]
  const timers = types.flatMap((type) => tables.timers.scan([type, name], PORTION))
  for (const { subject } of timers) {
    cancelTimer(tx, subject)
    if (subject[0] === 'once') tables.once.delete([name, subject[2]])
    if (subject[0] === 'sweep') tables.hiddenJobs.delete([name, subject[2]])
    if (subject[0] === 'rate') tables.windows.delete(subject)
  }
  const hasMore = hasJobs || timers.length >= PORTION
  if (!hasMore) tx.deleteQueue(tx.queue(name))
  return { count, hasMore }
}
