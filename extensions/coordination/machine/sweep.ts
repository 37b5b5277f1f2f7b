// Removes all jobs of a schedule, a portion in each command.

import { addCounts, isHidden } from './hidden.ts'
import { jobsIn } from './jobs.ts'
import { removeJob } from './queues.ts'
import type { StoredScheduleRow } from './tables.ts'
import { setTimerAfter } from './timers.ts'
import type { Transaction } from './transaction.ts'

const FEW_JOBS = 128
/** The first portion has all jobs that were not counted. */
const JOBS_PER_SWEEP = 2 * FEW_JOBS

/** The fields of a schedule that adds a job. Counting costs a write for each change of a job, so only a crowded schedule does it. */
export function crowding(
  { tables }: Transaction,
  { queue, name, added = 0, isCrowded = false }: StoredScheduleRow,
): { added: number; isCrowded: boolean } {
  const hasMany = () => tables.scheduledJobs.scan([queue, name], FEW_JOBS).length === FEW_JOBS
  return { added: added + 1, isCrowded: added % FEW_JOBS === 0 ? hasMany() : isCrowded }
}

function removeAll(tx: Transaction, name: string, ids: number[]): void {
  // The latest job goes first, or each removal would pass its key on.
  for (const id of ids.reverse()) removeJob(tx, name, id)
}

export function removeJobsOf(tx: Transaction, name: string, schedule: string): void {
  const { tables } = tx
  const key = [name, schedule]
  if (!tx.allows('boundedWork')) return removeAll(tx, name, tables.scheduledJobs.scan(key))
  const ids = tables.scheduledJobs.scan(key, JOBS_PER_SWEEP)
  removeAll(tx, name, ids)
  if (ids.length < JOBS_PER_SWEEP) return
  const queue = tx.queue(name)
  if (tables.hiddenJobs.get(key) === undefined) queue.sweeps = (queue.sweeps ?? 0) + 1
  tables.hiddenJobs.set(key, queue.lastId)
  queue.hidden = addCounts(queue.hidden ?? {}, tables.scheduleCounts.get(key))
  tables.scheduleCounts.delete(key)
  for (const job of jobsIn(tables, name, 'running', queue.running))
    if (isHidden(tables, queue, job)) removeJob(tx, name, job.id)
  setTimerAfter(tx, ['sweep', name, schedule], 0)
}

export function sweep(tx: Transaction, name: string, schedule: string): void {
  const { hiddenJobs, scheduledJobs } = tx.tables
  const key = [name, schedule]
  const upTo = hiddenJobs.get(key)!
  const ids = scheduledJobs.scan(key, JOBS_PER_SWEEP).filter((id) => id <= upTo)
  removeAll(tx, name, ids)
  if (ids.length === JOBS_PER_SWEEP) return setTimerAfter(tx, ['sweep', name, schedule], 0)
  hiddenJobs.delete(key)
  tx.queue(name).sweeps!--
}
