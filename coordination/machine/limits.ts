import type { Command, LimitResult, Portion, Rate } from '../protocol.ts'
import type { Tables, WindowKey } from './tables.ts'
import { cancelTimer, setTimerAfter, timeLeft } from './timers.ts'
import { PORTION, type Transaction } from './transaction.ts'

export const leftInWindow = (tx: Transaction, key: WindowKey, { max }: Rate): number =>
  Math.max(0, max - (tx.tables.windows.get(key) ?? 0))

/** The first use opens the window, and a timer removes it. */
export function useWindow(tx: Transaction, key: WindowKey, { per }: Rate, cost: number): void {
  if (cost === 0) return
  const used = tx.tables.windows.get(key) ?? 0
  if (used === 0) setTimerAfter(tx, key, per)
  tx.tables.windows.set(key, used + cost)
}

/** Version 0.2 has one window for a name. One that is open at the upgrade runs to its end. */
export function windowOf({ windows }: Tables, { name, per }: Command<'limit'>): WindowKey {
  const shared = ['limit', name] as const
  return windows.get(shared) === undefined ? ['limit', name, Math.ceil(per)] : shared
}

export function deleteLimit(tx: Transaction, { name, isPrefix }: Command<'deleteLimit'>): Portion {
  const open = tx.tables.timers
    .scan(isPrefix ? ['limit'] : ['limit', name])
    .filter(({ subject }) => subject[1].startsWith(name))
  // Each command reads all windows, so it takes a larger portion.
  const deleted = open.sort((a, b) => a.number - b.number).slice(0, 10 * PORTION)
  for (const { subject } of deleted) {
    cancelTimer(tx, subject)
    tx.tables.windows.delete(subject)
  }
  return { count: deleted.length, hasMore: deleted.length < open.length }
}

export function limit(tx: Transaction, command: Command<'limit'>): LimitResult {
  const key = tx.isUpgraded ? windowOf(tx.tables, command) : (['limit', command.name] as const)
  const left = leftInWindow(tx, key, command)
  if (command.cost > left) return { allowed: false, left, retryAfter: timeLeft(tx, key) }
  useWindow(tx, key, command, command.cost)
  return { allowed: true, left: left - command.cost, retryAfter: 0 }
}
