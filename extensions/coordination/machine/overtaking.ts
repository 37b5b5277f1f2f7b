// When a schedule gets a shorter delay, or is created again, its next firings pass the jobs that wait for the former delay.

import { isInFirstDelay, trackKey } from './jobs.ts'
import type { StoredScheduleRow as Row } from './tables.ts'
import { PORTION, type Transaction } from './transaction.ts'

/** The key also keeps a job apart from a removed one, and from that of a deleted schedule. */
export const keyOf = ({ name, timing, job }: Row): string | undefined =>
  job.key ?? (timing.overlap === 'allow' ? undefined : `schedule:${name}`)

export function startOvertaking(tx: Transaction, old: Row | undefined, row: Row): Row {
  const { delayed, lastId } = tx.queue(row.queue)
  const mayBeShorter = old === undefined || (row.job.delay ?? 0) < (old.job.delay ?? 0)
  if (!tx.allows('overtaking') || delayed === 0 || !mayBeShorter) return row
  // The search begins behind the finished jobs.
  const key = keyOf(old ?? row)
  const [first = old?.openFrom ?? 0] =
    key === undefined ? [] : tx.tables.keyOrder.scan([row.queue, key], 1)
  const from = Math.min(first, old?.openFrom ?? first)
  return overtake(tx, { ...row, overtakes: [from, lastId] })
}

/** Marks a portion of those jobs. Each firing goes on with the rest. */
export function overtake(tx: Transaction, row: Row): Row {
  const { queue, name, overtakes } = row
  const limit = PORTION - tx.overtakenJobs
  if (overtakes === undefined || limit === 0) return row
  const { jobs, scheduledJobs } = tx.tables
  const [from, to] = overtakes
  const ids = scheduledJobs.scan([queue, name], limit, [queue, name, from]).filter((id) => id <= to)
  tx.overtakenJobs += ids.length
  for (const id of ids) {
    const job = jobs.get([queue, id])!
    if (!isInFirstDelay(job)) continue
    const overtaken = { ...job, isOvertaken: true }
    jobs.set([queue, id], overtaken)
    trackKey(tx, queue, job, overtaken)
  }
  return { ...row, overtakes: ids.length < limit ? undefined : [ids.at(-1)! + 1, to] }
}
