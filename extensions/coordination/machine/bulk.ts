// What operators do with many jobs, a portion in each command.

import type { Command, Portion, ResultOf } from '../protocol.ts'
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
  let count = 0
  for (const { id, order } of candidates(tx.tables, name, isRetry ? 'failed' : command.state)) {
    if (order <= upTo && change(id) && ++count === PORTION) break
  }
  return { count, hasMore: count === PORTION, upTo }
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
    const ids = idsIn(tables, name, state, PORTION - count)
    for (const id of ids) removeJob(tx, name, id)
    count += ids.length
  }
  const timers = ['once', 'rate', 'trim', 'age', 'expire', 'listen'].flatMap((type) =>
    tables.timers.scan([type, name], PORTION),
  )
  for (const { subject } of timers) {
    cancelTimer(tx, subject)
    if (subject[0] === 'once') tables.once.delete([name, subject[2]])
    if (subject[0] === 'rate') tables.windows.delete(subject)
  }
  const hasMore = count === PORTION || timers.length >= PORTION
  if (!hasMore) tx.deleteQueue(tx.queue(name))
  return { count, hasMore }
}
