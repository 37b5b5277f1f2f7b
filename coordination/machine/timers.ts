import type { Command } from '../protocol.ts'
import type { Key, Timer, TimerSubject } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** A tick starts and fires at most this many timers, so that no command takes long. */
const TIMERS_PER_TICK = 1000
/** New timers within this many ms share the tick that starts them. */
const START_INTERVAL = 10
/** Milliseconds between ticks while a limit is open: the precision of `retryAfter`. */
const LIMIT_INTERVAL = 1000
/** Milliseconds between ticks while any timer runs: a restart of all servers loses at most this time. */
const IDLE_INTERVAL = 10_000
/** The same once ticks carry the wall clock, which bridges the restart. */
const DATED_IDLE_INTERVAL = 60_000

const NEW = [0]
const STARTED = [1]

const orderOf = ({ isStarted, time, number }: Timer): Key =>
  isStarted ? [...STARTED, time, number] : [...NEW, number]

/** The clock is as old as the latest tick. So the timer starts with the next one, and never fires early. */
export function setTimerAfter(tx: Transaction, subject: TimerSubject, delay: number): void {
  setTimer(tx, subject, false, Math.ceil(delay))
}

export function setTimerAt(tx: Transaction, subject: TimerSubject, due: number): void {
  setTimer(tx, subject, true, due)
}

function setTimer(tx: Transaction, subject: TimerSubject, isStarted: boolean, time: number): void {
  cancelTimer(tx, subject)
  const { now, timers, wakeAt } = tx.clock
  store(tx, { subject, number: timers + 1, isStarted, time })
  const neededAt = isStarted ? time : now + START_INTERVAL
  tx.clock = { ...tx.clock, timers: timers + 1, wakeAt: Math.min(wakeAt, neededAt) }
}

function store({ tables }: Transaction, timer: Timer): void {
  tables.timers.set(timer.subject, timer)
  tables.timerOrder.set(orderOf(timer), timer)
}

export function cancelTimer({ tables }: Transaction, subject: TimerSubject): void {
  const timer = tables.timers.get(subject)
  if (timer === undefined) return
  tables.timers.delete(subject)
  tables.timerOrder.delete(orderOf(timer))
}

export function timeLeft({ tables, clock }: Transaction, subject: TimerSubject): number {
  const timer = tables.timers.get(subject)
  if (timer === undefined) return 0
  return timer.isStarted ? Math.max(1, timer.time - clock.now) : timer.time
}

/** Moves the clock. Ignores a tick whose server did not know the previous tick, or the present term. */
export function tick(
  tx: Transaction,
  { now, ticks, timers, term, wall }: Command<'tick'>,
  fire: (subject: TimerSubject) => void,
): undefined {
  if (ticks !== tx.clock.ticks || term !== tx.position.term || now < tx.clock.now) return
  const { timerOrder } = tx.tables
  tx.clock = { ...tx.clock, now, ticks: ticks + 1, ...(wall !== undefined && { wall }) }
  for (const timer of timerOrder.scan(NEW, TIMERS_PER_TICK)) {
    // The server read its clock before it knew of this timer.
    if (timer.number > timers) break
    timerOrder.delete(orderOf(timer))
    store(tx, { ...timer, isStarted: true, time: now + timer.time })
  }
  for (let fired = 0; fired < TIMERS_PER_TICK; fired++) {
    const [timer] = timerOrder.scan(STARTED, 1)
    if (timer === undefined || timer.time > now) break
    cancelTimer(tx, timer.subject)
    fire(timer.subject)
  }
  tx.clock = { ...tx.clock, wakeAt: nextTickAt(tx) }
}

function nextTickAt({
  tables: { timerOrder, windows },
  clock: { now, wall },
}: Transaction): number {
  const due = timerOrder.scan(STARTED, 1)[0]?.time ?? Infinity
  if (timerOrder.scan(NEW, 1).length > 0) return Math.min(due, now + START_INTERVAL)
  if (due === Infinity) return due
  const hasLimit = windows.scan(['limit'], 1).length > 0
  const idleInterval = wall === undefined ? IDLE_INTERVAL : DATED_IDLE_INTERVAL
  return Math.min(due, now + (hasLimit ? LIMIT_INTERVAL : idleInterval))
}
