import type { Command, LimitResult, Rate } from '../protocol.ts'
import type { WindowKey } from './tables.ts'
import { setTimerAfter, timeLeft } from './timers.ts'
import type { Transaction } from './transaction.ts'

export const leftInWindow = (tx: Transaction, key: WindowKey, { max }: Rate): number =>
  Math.max(0, max - (tx.tables.windows.get(key) ?? 0))

/** The first use opens the window, and a timer removes it. */
export function useWindow(tx: Transaction, key: WindowKey, { per }: Rate, cost: number): void {
  if (cost === 0) return
  const used = tx.tables.windows.get(key) ?? 0
  if (used === 0) setTimerAfter(tx, key, per)
  tx.tables.windows.set(key, used + cost)
}

export function limit(tx: Transaction, command: Command<'limit'>): LimitResult {
  const key = ['limit', command.name] as const
  const left = leftInWindow(tx, key, command)
  if (command.cost > left) return { allowed: false, left, retryAfter: timeLeft(tx, key) }
  useWindow(tx, key, command, command.cost)
  return { allowed: true, left: left - command.cost, retryAfter: 0 }
}
