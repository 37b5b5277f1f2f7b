// A command can remove more jobs of a schedule than it has time for. It hides them, and `sweep.ts` does the rest.

import type { JobRow, QueueRow, StateCounts, StoredState, Tables } from './tables.ts'

export const isHidden = (
  { hiddenJobs }: Tables,
  { name, sweeps = 0 }: Readonly<QueueRow>,
  { id, firing }: JobRow,
): boolean =>
  sweeps > 0 && firing !== undefined && id <= (hiddenJobs.get([name, firing.schedule]) ?? 0)

export function visibleJob(tables: Tables, name: string, id: number): JobRow | undefined {
  const job = tables.jobs.get([name, id])
  const queue = job?.firing && tables.queues.get([name])
  return queue && isHidden(tables, queue, job) ? undefined : job
}

export function addCounts<T extends StateCounts>(counts: T, more: StateCounts = {}, sign = 1): T {
  const sum: Partial<Record<StoredState, number>> = { ...counts }
  for (const state of Object.keys(more) as StoredState[])
    sum[state] = (sum[state] ?? 0) + sign * more[state]!
  return sum as T
}

/** Keeps the counts that a queue must subtract as soon as the jobs of a schedule are hidden. */
export function countForSchedule(
  tables: Tables,
  queue: QueueRow,
  before: JobRow | undefined,
  after: JobRow | undefined,
): void {
  const job = (after ?? before)!
  if (job.isCounted !== true || before?.state === after?.state) return
  const change = { ...(before && { [before.state]: -1 }), ...(after && { [after.state]: 1 }) }
  if (isHidden(tables, queue, job)) return void (queue.hidden = addCounts(change, queue.hidden))
  const key = [queue.name, job.firing!.schedule]
  const counts = addCounts(change, tables.scheduleCounts.get(key))
  if (Object.values(counts).some(Boolean)) tables.scheduleCounts.set(key, counts)
  else tables.scheduleCounts.delete(key)
}
