// How many stored schedules fit. The heaps of the servers are in the state, so that all refuse the same command.

import type { Command, EncodedSchedule } from '../protocol.ts'
import { allows } from '../rules.ts'
import type { Counters, JobRow, QueueRow, StoredScheduleRow } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** Roughly the memory of each with its indexes, without the data of users. */
const SCHEDULE_BYTES = 1400
const JOB_BYTES = 1600
/** A follower holds two states while it restores a snapshot, and the application needs memory too. */
const HEAP_SHARE = 1 / 4
/** For jobs that pile up. */
const PILE_SHARE = 1 / 16

/** The bytes and characters that users have put into a schedule. */
export const sizeOfSchedule = ({
  name,
  job,
  timing: { when },
}: Pick<EncodedSchedule, 'name' | 'job' | 'timing'>): number =>
  name.length +
  job.value.length +
  (job.key?.length ?? 0) +
  (job.trace?.length ?? 0) +
  (typeof when === 'string' ? when.length : 0)

/** The memory of a schedule with its waiting job, and with those in their delay. */
export function costOf(schedule: Pick<EncodedSchedule, 'name' | 'job' | 'timing'>): number {
  const [{ when }, { delay = 0 }] = [schedule.timing, schedule.job]
  const delayed = typeof when === 'string' ? Math.sign(delay) : Math.ceil(delay / when.every)
  const size = sizeOfSchedule(schedule)
  return SCHEDULE_BYTES + size + (1 + delayed) * (JOB_BYTES + size + schedule.name.length)
}

type Row = StoredScheduleRow | undefined

const reservedFor = (row: Row): number => (row ? (row.cost ?? SCHEDULE_BYTES + JOB_BYTES) : 0)

export function reserve(tx: Transaction, old: Row, row: Row): void {
  const more = reservedFor(row) - reservedFor(old)
  if (tx.allows('scheduleMemory') && more !== 0)
    tx.counters = { ...tx.counters, scheduleBytes: tx.counters.scheduleBytes! + more }
}

/** A schedule that does not grow always fits, so each process can set it again at its start. */
export function fits(tx: Transaction, old: Row, row: StoredScheduleRow): boolean {
  const { heaps = [], scheduleBytes = 0 } = tx.counters
  const more = costOf(row) - (old ? costOf(old) : 0)
  if (more <= 0) return true
  return heaps.every(([, bytes]) => scheduleBytes + more <= HEAP_SHARE * bytes)
}

export const isWaiting = (job: JobRow | undefined): job is JobRow =>
  job?.state === 'waiting' || job?.state === 'blocked'

const waitingCost = (job: JobRow | undefined): number =>
  isWaiting(job) ? JOB_BYTES + job.value.length + (job.key?.length ?? 0) : 0

export function countWaiting(tx: Transaction, before?: JobRow, after?: JobRow): void {
  const { heaps, waitingBytes = 0 } = tx.counters
  const more = waitingCost(after) - waitingCost(before)
  // Jobs from before the count began leave it too.
  if (heaps && more !== 0)
    tx.counters = { ...tx.counters, waitingBytes: Math.max(0, waitingBytes + more) }
}

/** Whether a schedule must not add to its waiting jobs. A queue within its part of the room never pays for another. */
export function isPiledUp(
  { heaps = [], scheduleBytes = 0, waitingBytes = 0 }: Counters,
  queueOf: (name: string) => QueueRow,
  row: StoredScheduleRow,
): boolean {
  const room = PILE_SHARE * Math.min(...heaps.map(([, bytes]) => bytes))
  if (waitingBytes <= room) return false
  const { waiting, blocked, schedules = 0 } = queueOf(row.queue)
  const part = (schedules * (SCHEDULE_BYTES + JOB_BYTES)) / scheduleBytes
  return (waiting + blocked) * (JOB_BYTES + sizeOfSchedule(row)) > part * room
}

/** Call it before the switch. */
export function noteHeap(tx: Transaction, { rules, heap }: Command<'upgrade'>): void {
  if (!allows(rules, 'scheduleMemory')) return
  if (!tx.allows('scheduleMemory')) {
    const count = tx.tables.queues.scan([]).reduce((sum, { schedules = 0 }) => sum + schedules, 0)
    tx.counters = { ...tx.counters, scheduleBytes: count * (SCHEDULE_BYTES + JOB_BYTES) }
  }
  if (heap === undefined || !tx.isInMemory) return
  const { server, bytes, members } = heap
  const others = (tx.counters.heaps ?? []).filter(([id]) => id !== server && members.includes(id))
  tx.counters = { ...tx.counters, heaps: [...others, [server, bytes]] }
}
