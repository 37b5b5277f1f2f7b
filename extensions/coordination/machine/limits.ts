import type { Command, Portion, Rate, ResultOf } from '../protocol.ts'
import { noteBusy } from './attendance.ts'
import type { Tables, WindowKey } from './tables.ts'
import { cancelTimer, isOver, setTimerAfter, timeLeft } from './timers.ts'
import { hasWork, PORTION, queueOf, type Transaction } from './transaction.ts'

export function closeWindow(tx: Transaction, key: WindowKey): void {
  const [type, name] = key
  if (type === 'rate' && hasWork(queueOf(tx.tables, name))) tx.publish('queue', name, true)
  if (type === 'rate') noteBusy(tx, name)
  cancelTimer(tx, key)
  tx.tables.windows.delete(key)
}

function closeIfOver(tx: Transaction, key: WindowKey): void {
  if (isOver(tx, key)) closeWindow(tx, key)
}

export function leftInWindow(tx: Transaction, key: WindowKey, { max }: Rate): number {
  closeIfOver(tx, key)
  return Math.max(0, max - (tx.tables.windows.get(key) ?? 0))
}

/** A queue has one window, which a worker with a longer `per` may have opened before a deploy. */
export function shortenWindow(tx: Transaction, key: WindowKey, { per }: Rate): void {
  if (tx.allows('shortenWindows') && timeLeft(tx, tx.tables.timers.get(key)) > Math.ceil(per))
    setTimerAfter(tx, key, per)
}

/** The first use opens the window, and a timer removes it. */
export function useWindow(tx: Transaction, key: WindowKey, { per }: Rate, cost: number): void {
  if (cost === 0) return
  const used = tx.tables.windows.get(key) ?? 0
  if (used === 0) setTimerAfter(tx, key, per)
  tx.tables.windows.set(key, used + cost)
}

/** Version 0.2 has one window for a name. One that is open at the upgrade runs to its end. */
export function windowOf(
  { windows }: Tables,
  { name, per }: Command<'limit' | 'refund'>,
): WindowKey {
  const shared = ['limit', name] as const
  return windows.get(shared) === undefined ? ['limit', name, Math.ceil(per)] : shared
}

export function deleteLimit(tx: Transaction, { name, isPrefix }: Command<'deleteLimit'>): Portion {
  const { timers } = tx.tables
  // Earlier rules read all windows to take the oldest, and so take a larger portion.
  const [portion, most] = tx.allows('boundedWork')
    ? [PORTION, PORTION + 1]
    : [10 * PORTION, undefined]
  const open = isPrefix
    ? timers.scanNames(['limit'], name, most)
    : timers.scan(['limit', name], most)
  const deleted = open.sort((a, b) => a.number - b.number).slice(0, portion)
  for (const { subject } of deleted) closeWindow(tx, subject as WindowKey)
  return { count: deleted.length, hasMore: deleted.length < open.length }
}

export function limit(tx: Transaction, command: Command<'limit'>): ResultOf<'limit'> {
  // `windowOf` must not choose a window of version 0.2 that is over.
  closeIfOver(tx, ['limit', command.name])
  const key = tx.allows('windowPerDuration')
    ? windowOf(tx.tables, command)
    : (['limit', command.name] as const)
  const left = leftInWindow(tx, key, command)
  const allowed = command.cost <= left
  if (allowed) useWindow(tx, key, command, command.cost)
  const timer = tx.tables.timers.get(key)
  const resetAfter = timeLeft(tx, timer)
  const result = allowed
    ? { allowed, left: left - command.cost, retryAfter: 0 }
    : { allowed, left, retryAfter: resetAfter }
  return tx.allows('refunds') && timer ? { ...result, resetAfter, window: timer.number } : result
}

/** The number of its timer names a window, so that a late refund takes nothing from the next one. */
export function refund(tx: Transaction, command: Command<'refund'>): boolean {
  const { windows, timers } = tx.tables
  const key = windowOf(tx.tables, command)
  if (timers.get(key)?.number !== command.window || isOver(tx, key)) return false
  const used = windows.get(key)! - command.cost
  if (used > 0) windows.set(key, used)
  else closeWindow(tx, key)
  return true
}
