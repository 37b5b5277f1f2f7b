// When a queue with schedules had no worker, or was paused. In doubt it had one: a late run is better than none.

import { withOutage, type Outage } from '../outages.ts'
import type { Command } from '../protocol.ts'
import type { QueueOutage, QueueRow } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** Milliseconds for a waiting worker to hear of a job on a busy cluster. */
const WAKE_UP_TIME = 10_000
/** While any job runs, the checks of its session bring a tick within this many ms. */
const MAX_TICK_GAP = 300_000

const isTracked = (
  tx: Transaction,
  { schedules = 0, hasCronJobs = false }: Readonly<QueueRow>,
): boolean => (schedules > 0 || hasCronJobs) && tx.allows('queueOutages')

const serverTime = ({ clock: { wall = 0 } }: Transaction, { lastDue = 0 }: QueueRow): number =>
  Math.max(wall, lastDue)

/** The id keeps a clock that is ahead from dropping later jobs. */
const outagesWith = ({ outages = [], lastId }: QueueRow, outage: Outage) =>
  withOutage(outages, { ...outage, lastId })

const isBlocked = ({ blocked, waiting, running }: QueueRow): boolean =>
  blocked > 0 && waiting + running === 0

/** `Infinity` while a job runs, or the workers may wait for their limit or for a key. */
function idleSince({ tables }: Transaction, queue: QueueRow): number {
  const { name, running, askedAt = 0, busyUntil = 0, blockedUntil = 0 } = queue
  const isBusy = running > 0 || isBlocked(queue) || tables.windows.get(['rate', name]) !== undefined
  return isBusy ? Infinity : Math.max(askedAt, busyUntil, blockedUntil)
}

/** Includes the outage that still lasts at this time. */
export function outagesAt(tx: Transaction, queue: QueueRow, to: number): readonly QueueOutage[] {
  const from = Math.min(idleSince(tx, queue), queue.pausedAt ?? Infinity)
  return outagesWith(queue, { from, to })
}

/** The request of a worker ends an outage. */
export function noteRequest(tx: Transaction, queue: QueueRow, command: Command<'work'>): void {
  if (!isTracked(tx, queue)) return
  const { at = serverTime(tx, queue), isBack } = command
  const { askedAt = 0, busyUntil = 0, isAwaited = true } = queue
  if (queue.running > 0 || busyUntil > askedAt) {
    // Jobs seem to run on while all servers are down.
    const sinceTick = isBack === true ? { from: tx.clock.wall ?? 0, to: at } : undefined
    for (const gap of [tx.counters.tickGap, sinceTick]) {
      const outage = gap && { from: Math.max(gap.from, askedAt), to: gap.to }
      if (outage && isTickGap(outage)) queue.outages = outagesWith(queue, outage)
    }
  }
  if (isBack === true || isAwaited) {
    // A worker that has watched all along is late only if the servers' clocks say so too.
    const to = isBack === true ? at : Math.min(at, serverTime(tx, queue)) - WAKE_UP_TIME
    queue.outages = outagesWith(queue, { from: idleSince(tx, queue), to })
  }
  queue.askedAt = at
}

export function noteAnswer(tx: Transaction, queue: QueueRow, wantsMore: boolean): void {
  if (isTracked(tx, queue)) queue.isAwaited = wantsMore && queue.waiting === 0
}

/** An attempt, or the window of a limit, has ended without a request. */
export function noteBusy(tx: Transaction, name: string): void {
  const queue = tx.allows('queueOutages') ? tx.tables.queues.get([name]) : undefined
  if (queue && isTracked(tx, queue)) tx.queue(name).busyUntil = serverTime(tx, queue)
}

/** An idle worker is silent while no job can start, so that silence proves no outage. Call it at the end of a command. */
export function noteBlocked(tx: Transaction, before: QueueRow, queue: QueueRow): void {
  if (!isTracked(tx, queue)) return
  const { askedAt, lastDue } = queue
  const knowsTime =
    askedAt !== before.askedAt ||
    lastDue !== before.lastDue ||
    tx.clock.wall !== tx.counters.clock.wall
  if (isBlocked(before) || isBlocked(queue)) queue.blockedUntil = Infinity
  // A firing of this very command comes after that span.
  if (queue.blockedUntil === Infinity && knowsTime && !isBlocked(queue))
    queue.blockedUntil = serverTime(tx, queue) - 1
}

const isTickGap = ({ from, to }: Outage): boolean => to - from > MAX_TICK_GAP

export function noteTick(tx: Transaction, wall = 0): void {
  const tickGap = { from: tx.clock.wall ?? 0, to: wall }
  if (tx.allows('queueOutages') && isTickGap(tickGap)) tx.counters = { ...tx.counters, tickGap }
}

export function pause(tx: Transaction, { name, isPaused, at }: Command<'pause'>): undefined {
  const queue = tx.queue(name)
  if (tx.allows('queueOutages') && isPaused !== queue.isPaused) {
    const time = at ?? serverTime(tx, queue)
    if (!isPaused) queue.outages = outagesWith(queue, { from: queue.pausedAt ?? 0, to: time })
    queue.pausedAt = isPaused ? time : undefined
  }
  queue.isPaused = isPaused
}
