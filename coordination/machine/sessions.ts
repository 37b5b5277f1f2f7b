import { CHECKS_PER_TIMEOUT, WAITING_FACTOR, type ResultOf, type SessionInfo } from '../protocol.ts'
import type { Claim, SessionRow } from './tables.ts'
import { setTimerAt } from './timers.ts'
import type { Transaction } from './transaction.ts'

/** Checks that every session has left after an election, to reach the new leader. */
const CHECKS_AFTER_ELECTION = 2

/** Notes that the process is alive, and opens its session if it has none. */
export function touchSession(tx: Transaction, { id, label, timeout }: SessionInfo): void {
  const before = tx.tables.sessions.get([id])
  const { term } = tx.position
  if (before?.misses === 0 && before.term === term && before.timeout === timeout) return
  const session = { id, label, timeout, isHolding: before?.isHolding ?? false, misses: 0, term }
  if (before?.timeout === timeout) tx.tables.sessions.set([id], session)
  else scheduleCheck(tx, session)
}

/** Switches a session to the short timeout of holders. */
export function markHolding(tx: Transaction, id: string): void {
  const session = tx.tables.sessions.get([id])!
  if (session.isHolding) return
  scheduleCheck(tx, { ...session, isHolding: true, misses: 0, term: tx.position.term })
}

export function renew(tx: Transaction, session: SessionInfo): ResultOf<'renew'> {
  const { sessions, claims } = tx.tables
  if (sessions.get([session.id]) !== undefined) touchSession(tx, session)
  const fences = (state: string) => claims.scan([session.id, state]).map(({ fence }) => fence)
  return { held: fences('held'), waiting: fences('waiting') }
}

/**
 * Ends a session that has missed too many checks. Counts checks instead of time: while the cluster stalls, no process
 * can renew its session, and the whole stall is one check.
 */
export function checkSession(tx: Transaction, id: string, release: (claim: Claim) => void): void {
  const { sessions, claims } = tx.tables
  const session = sessions.get([id])!
  const { term } = tx.position
  const isHolding = claims.scan([id, 'held'], 1).length > 0
  const misses =
    term === session.term ? session.misses + 1 : CHECKS_PER_TIMEOUT - CHECKS_AFTER_ELECTION
  if (misses < CHECKS_PER_TIMEOUT && claims.scan([id], 1).length > 0) {
    return scheduleCheck(tx, { ...session, isHolding, misses, term })
  }
  // Waiting claims go first, or the session would inherit its own locks.
  for (const state of ['waiting', 'held']) claims.scan([id, state]).forEach(release)
  sessions.delete([id])
}

function scheduleCheck(tx: Transaction, session: SessionRow): void {
  const { id, timeout, isHolding } = session
  const interval = Math.ceil(timeout / CHECKS_PER_TIMEOUT) * (isHolding ? 1 : WAITING_FACTOR)
  tx.tables.sessions.set([id], session)
  // At multiples of the interval, one tick checks all sessions.
  setTimerAt(tx, ['session', id], (Math.round(tx.clock.now / interval) + 1) * interval)
}
