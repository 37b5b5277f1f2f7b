import {
  CHECKS_PER_TIMEOUT,
  WAITING_FACTOR,
  type Origin,
  type ResultOf,
  type SessionInfo,
} from '../protocol.ts'
import type { Claim, SessionRow } from './tables.ts'
import { setTimerAt } from './timers.ts'
import type { Transaction } from './transaction.ts'

/** The share of its checks that every session has left after an election, to reach the new leader. */
const LEFT_AFTER_ELECTION = 0.4
const MAX_CHECKS = 15
/** A process that renews in time misses fewer checks than this. */
const SILENT_FROM = 3

const timeoutOf = ({ timeout, origin, isGone }: SessionRow): number =>
  isGone === true ? origin!.crashTimeout : timeout

/** A session can end a check early, so a long timeout gets more of them. Each is an entry in the log. */
function checksOf(session: SessionRow): number {
  const seconds = session.origin === undefined ? 0 : Math.floor(timeoutOf(session) / 1000)
  return Math.max(CHECKS_PER_TIMEOUT, Math.min(seconds, MAX_CHECKS))
}

/** Notes that the process is alive, and opens its session if it has none. */
export function touchSession(tx: Transaction, { id, label, timeout, origin }: SessionInfo): void {
  const before = tx.tables.sessions.get([id])
  const { term } = tx.position
  const hasSamePace =
    before?.timeout === timeout && !before.isGone && before.origin?.process === origin?.process
  if (hasSamePace && before.misses === 0 && before.term === term) return
  const isHolding = before?.isHolding ?? false
  const session = {
    id,
    label,
    timeout,
    isHolding,
    misses: 0,
    term,
    ...(origin && { origin: copyOrigin(origin) }),
  }
  if (hasSamePace) tx.tables.sessions.set([id], session)
  else scheduleCheck(tx, session)
}

/** Leaves out whatever else the command has. */
const copyOrigin = ({ process, server, crashTimeout }: Origin): Origin => ({
  process,
  server,
  crashTimeout,
})

/** Gives the sessions of a process their `crashTimeout` to show that it lives after all. */
export function markGone(tx: Transaction, process: string): undefined {
  for (const session of tx.tables.sessions.scan([])) {
    const { origin, timeout, isGone } = session
    if (origin?.process !== process || isGone || origin.crashTimeout >= timeout) continue
    scheduleCheck(tx, { ...session, isGone: true, misses: 0, term: tx.position.term })
  }
  tx.publish('process', process, true)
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
  return {
    held: fences('held'),
    waiting: fences('waiting'),
    ...(tx.allows('removedClaimsInResults') && { removed: fences('removed') }),
  }
}

/**
 * Ends a session that has missed too many checks. Counts checks instead of time: while the cluster stalls, no process
 * can renew its session, and the whole stall is one check.
 */
export function checkSession(tx: Transaction, id: string, release: (claim: Claim) => void): void {
  const { sessions, claims } = tx.tables
  const session = sessions.get([id])!
  const { term } = tx.position
  const isHolding =
    session.isCalled === true ||
    ['held', 'removed'].some((state) => claims.scan([id, state], 1).length > 0)
  const misses = term === session.term ? session.misses + 1 : missesAfterElection(session)
  if (misses >= SILENT_FROM && tx.allows('rollCalls')) callWaiters(tx, id)
  if (misses < checksOf(session) && claims.scan([id], 1).length > 0) {
    return scheduleCheck(tx, { ...session, isHolding, misses, term })
  }
  // Waiting claims go first, or the session would inherit its own locks.
  for (const state of ['waiting', 'held', 'removed']) claims.scan([id, state]).forEach(release)
  sessions.delete([id])
}

/**
 * Asks all who wait behind a silent holder to renew, so that the silent ones end together with it. A waiter starts
 * its work only after a renewal, so one that has not answered can lose nothing but its place.
 */
function callWaiters(tx: Transaction, holder: string): void {
  const { sessions, claims, locks } = tx.tables
  for (const { kind, name } of claims.scan([holder, 'held'])) {
    if (kind !== 'lock' && kind !== 'leader') continue
    for (const id of new Set(locks.scan([kind, name]).map(({ session }) => session))) {
      const waiter = sessions.get([id])!
      if (waiter.isHolding || waiter.origin === undefined) continue
      const misses = Math.floor(checksOf(waiter) / CHECKS_PER_TIMEOUT)
      const { term } = tx.position
      scheduleCheck(tx, { ...waiter, isHolding: true, isCalled: true, misses, term })
      tx.publish('process', waiter.origin.process, true)
    }
  }
}

function missesAfterElection(session: SessionRow): number {
  const most = Math.round(checksOf(session) * (1 - LEFT_AFTER_ELECTION))
  return session.origin === undefined ? most : Math.min(most, session.misses + 1)
}

function scheduleCheck(tx: Transaction, session: SessionRow): void {
  const { id, isHolding, isGone } = session
  const factor = isHolding || isGone ? 1 : WAITING_FACTOR
  const interval = Math.ceil(timeoutOf(session) / checksOf(session)) * factor
  tx.tables.sessions.set([id], session)
  // At multiples of the interval, one tick checks all sessions.
  setTimerAt(tx, ['session', id], (Math.round(tx.clock.now / interval) + 1) * interval)
}
