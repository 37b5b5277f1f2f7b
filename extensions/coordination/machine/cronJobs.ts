// Which firings of `repeat` and `schedule(…).run` run, with the rule `cronJobs`. Their options come with each command.

import { queueOfRuns, type Command, type DroppedFirings } from '../protocol.ts'
import { outagesAt } from './attendance.ts'
import { addDropped, hasWaited, overlaps } from './firings.ts'
import { jobsIn, replaceJob } from './jobs.ts'
import { addJob } from './queues.ts'
import type { JobRow, QueueRow } from './tables.ts'
import type { Transaction } from './transaction.ts'

type Fire = Command<'fire'>

export function countDropped(
  tx: Transaction,
  schedule: string,
  queue: QueueRow | undefined,
  why: keyof DroppedFirings,
  count = 1,
): void {
  const { schedules } = tx.tables
  const row = schedules.get([schedule])
  if (row) schedules.set([schedule], { ...row, dropped: addDropped(row.dropped, why, count) })
  if (queue) queue.dropped = addDropped(queue.dropped, why, count)
}

/** For a command with `add` and `timing`. */
export function addCronJob(tx: Transaction, queue: QueueRow, command: Fire): void {
  const { due, at = due, add, unlessBusy } = command
  if (unlessBusy === true && !makeWay(tx, queue, command)) return
  // The command may have waited behind thousands of others.
  const cron = cronOf(command, Math.max(at, tx.clock.wall ?? 0))
  if (cron) Object.assign(queue, { hasCronJobs: true, lastDue: due })
  addJob(tx, queue, add!.job, at, cron && { cron })
}

function cronOf({ name, due, next, add, timing }: Fire, firedAt: number): JobRow['cron'] {
  const { missed, missedAfter } = timing!
  // With `once`, a job gives way when the next firing is missed too.
  const decisive = { skip: due, once: next, all: undefined }[missed]
  if (decisive === undefined) return undefined
  const { delay = 0 } = add!.job
  const lateFrom = Math.max(decisive, firedAt) + delay
  // The worker of `run` brings that firing along, but `repeat` may have ended.
  const mayBeLast = missed === 'once' && add!.queue !== queueOfRuns(name)
  return {
    schedule: name,
    due: due + delay,
    lateFrom,
    missedAfter,
    ...(mayBeLast && { unlessLast: due }),
  }
}

/** With `overlap: 'skip'`, drops a firing that has not begun. Returns false if the new one is dropped. */
function makeWay(tx: Transaction, queue: QueueRow, { name, due, at = due, timing }: Fire): boolean {
  const earlier = (['running', 'delayed', 'blocked', 'waiting'] as const).flatMap((state) =>
    queue[state] > 0 ? jobsIn(tx.tables, queue.name, state, 1) : [],
  )
  if (earlier.some((job) => overlaps(timing!, due, at, job))) {
    countDropped(tx, name, queue, 'overlapped')
    return false
  }
  const job = earlier.find(({ attempt }) => attempt === 0)
  if (job === undefined || timing!.missed === 'all') return true
  const { id, addedAt = 0 } = job
  const isLate = hasWaited(
    outagesAt(tx, queue, at),
    { id, due: addedAt },
    addedAt,
    timing!.missedAfter,
  )
  replaceJob(tx, queue, job, undefined)
  countDropped(tx, name, queue, isLate ? 'missed' : 'replaced')
  return true
}

/** Returns false if the job is not to run, now that a worker would take it. */
export function admitCronJob(
  tx: Transaction,
  queue: QueueRow,
  { id, attempt, cron }: JobRow,
): boolean {
  if (cron === undefined || attempt > 0) return true
  const { schedule, due, lateFrom, missedAfter, unlessLast } = cron
  if (!hasWaited(queue.outages ?? [], { id, due }, lateFrom, missedAfter)) return true
  if (unlessLast !== undefined && (tx.tables.schedules.get([schedule])?.last ?? 0) <= unlessLast)
    return true
  countDropped(tx, schedule, queue, 'missed')
  return false
}
