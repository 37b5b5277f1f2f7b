import type { Command, ResultOf, Versioned } from '../protocol.ts'
import type { Tables } from './tables.ts'
import { copyBytes, countersOf, type Transaction } from './transaction.ts'

export const sharedOf = (tables: Tables, name: string): Versioned =>
  tables.shared.get([name]) ?? { version: countersOf(tables).absentVersion ?? 0 }

export function setShared(
  tx: Transaction,
  { name, value, version }: Command<'set'>,
): ResultOf<'set'> {
  const present = sharedOf(tx.tables, name)
  const isStillAbsent = version === 0 && present.value === undefined
  if (version !== undefined && version !== present.version && !isStillAbsent) return present
  const next = { version: tx.position.index, value: copyBytes(value) }
  tx.tables.shared.set([name], next)
  tx.publish('shared', name, next)
  return undefined
}

export function deleteShared(tx: Transaction, name: string): boolean {
  if (tx.tables.shared.get([name]) === undefined) return false
  const version = tx.position.index
  tx.tables.shared.delete([name])
  tx.counters = { ...tx.counters, absentVersion: version }
  tx.publish('shared', name, { version })
  return true
}
