import type { Command, ResultOf } from '../protocol.ts'
import { markHolding, touchSession } from './sessions.ts'
import type { LockRow } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** Callers get the lock in the order of their fences. */
export function acquire(
  tx: Transaction,
  { kind, name, session }: Command<'acquire'>,
): ResultOf<'acquire'> {
  const { locks, claims } = tx.tables
  touchSession(tx, session)
  const isFree = locks.scan([kind, name], 1).length === 0
  const fence = tx.nextFence()
  const lock = { kind, name, fence, session: session.id }
  locks.set([kind, name, fence], lock)
  if (isFree) grant(tx, lock)
  else claims.set([session.id, 'waiting', fence], lock)
  return { fence, isHeld: isFree }
}

export function releaseLock(tx: Transaction, { kind, name, fence, session }: LockRow): void {
  const { locks, claims } = tx.tables
  const [holder, next] = locks.scan([kind, name], 2)
  const isHeld = holder?.fence === fence
  locks.delete([kind, name, fence])
  claims.delete([session, isHeld ? 'held' : 'waiting', fence])
  if (!isHeld) return
  if (next === undefined) return tx.publish(kind, name, 0)
  claims.delete([next.session, 'waiting', next.fence])
  grant(tx, next)
}

function grant(tx: Transaction, lock: LockRow): void {
  tx.tables.claims.set([lock.session, 'held', lock.fence], lock)
  markHolding(tx, lock.session)
  tx.publish(lock.kind, lock.name, lock.fence)
}
