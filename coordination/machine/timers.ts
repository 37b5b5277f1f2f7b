import type { Command } from '../protocol.ts'
import type { Key, Table, Timer, TimerSubject } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** A tick starts and fires at most this many timers, so that no command takes long. */
const TIMERS_PER_TICK = 1000
/** Under the second rules, it fires this many in the order of their times, and about as many by lanes. A job waits behind several ticks. */
const TIMERS_PER_TURN = 50
/** It starts more than it fires, because that is cheap, and a timer that starts late fires late. */
const STARTS_PER_TURN = 250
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

const SHARED_LANES = ['session', 'limit', 'rate']

/** A lane lists timers once more, so that a tick finds them behind a million others. Cleaning up can wait, and has none. */
function laneOf([type, name]: TimerSubject): Key | undefined {
  if (type === 'job') return [type, name]
  return SHARED_LANES.includes(type) ? [type] : undefined
}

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

function store({ tables, hasSecondRules }: Transaction, timer: Timer): void {
  tables.timers.set(timer.subject, timer)
  tables.timerOrder.set(orderOf(timer), timer)
  const lane = hasSecondRules && laneOf(timer.subject)
  if (lane) tables.laneOrder.set([...lane, ...orderOf(timer)], timer)
}

function unlist({ tables, hasSecondRules }: Transaction, timer: Timer): void {
  tables.timerOrder.delete(orderOf(timer))
  const lane = hasSecondRules && laneOf(timer.subject)
  if (lane) tables.laneOrder.delete([...lane, ...orderOf(timer)])
}

export function cancelTimer(tx: Transaction, subject: TimerSubject): void {
  const timer = tx.tables.timers.get(subject)
  if (timer === undefined) return
  tx.tables.timers.delete(subject)
  unlist(tx, timer)
}

export function timeLeft({ tables, clock }: Transaction, subject: TimerSubject): number {
  const timer = tables.timers.get(subject)
  if (timer === undefined) return 0
  return timer.isStarted ? Math.max(1, timer.time - clock.now) : timer.time
}

/** Moves the clock. Ignores a tick whose server did not know the previous tick, or the present term. */
export function tick(
  tx: Transaction,
  { now, ticks, timers, term, wall, restored = 0 }: Command<'tick'>,
  fire: (subject: TimerSubject) => void,
): undefined {
  if (ticks !== tx.clock.ticks || term !== tx.position.term || now < tx.clock.now) return
  tx.clock = { ...tx.clock, now, ticks: ticks + 1, ...(wall !== undefined && { wall }) }
  const { timerOrder } = tx.tables
  // The server read its clock before it knew of later timers.
  const isKnown = ({ number }: Timer): boolean => number <= timers
  const isDue = ({ time }: Timer): boolean => time <= now
  const start = (timer: Timer): void => {
    unlist(tx, timer)
    const passed = tx.hasSecondRules && timer.number <= restored ? timeSinceAdding(tx, timer) : 0
    store(tx, { ...timer, isStarted: true, time: now + Math.max(0, timer.time - passed) })
  }
  const end = ({ subject }: Timer): void => {
    cancelTimer(tx, subject)
    fire(subject)
  }
  const most = tx.hasSecondRules ? TIMERS_PER_TURN : TIMERS_PER_TICK
  const mostStarts = tx.hasSecondRules ? STARTS_PER_TURN : TIMERS_PER_TICK
  timerOrder.scan(NEW, mostStarts).filter(isKnown).forEach(start)
  serveLanes(tx, NEW, isKnown, start)
  serveFirst(timerOrder, STARTED, most, isDue, end)
  serveLanes(tx, STARTED, isDue, end)
  tx.clock = { ...tx.clock, wakeAt: nextTickAt(tx) }
}

/** A backup can have delays that no tick has started yet. They must not begin anew. */
function timeSinceAdding({ tables, clock: { wall = 0 } }: Transaction, { subject }: Timer): number {
  const job = subject[0] === 'job' ? tables.jobs.get([subject[1], subject[2]]) : undefined
  return job?.attempt === 0 ? Math.max(0, wall - (job.addedAt ?? wall)) : 0
}

/** Reads one timer at a time, because serving it can cancel or set others. */
function serveFirst(
  table: Table<Timer>,
  prefix: Key,
  most: number,
  isReady: (timer: Timer) => boolean,
  serve: (timer: Timer) => void,
): void {
  for (let served = 0; served < most; served++) {
    const [timer] = table.scan(prefix, 1)
    if (timer === undefined || !isReady(timer)) return
    serve(timer)
  }
}

/** While more timers are ready than a tick takes, each lane gets an equal share of a further turn. */
function serveLanes(
  tx: Transaction,
  stage: Key,
  isReady: (timer: Timer) => boolean,
  serve: (timer: Timer) => void,
): void {
  const { timerOrder, laneOrder, queues } = tx.tables
  if (!tx.hasSecondRules || !timerOrder.scan(stage, 1).some(isReady)) return
  const ofQueues = queues
    .scan([])
    .flatMap(({ name, delayed }) => (delayed > 0 ? [['job', name]] : []))
  const heads = [...SHARED_LANES.map((type) => [type]), ...ofQueues]
    .flatMap((lane) => laneOrder.scan([...lane, ...stage], 1))
    .filter(isReady)
    .sort((a, b) => a.number - b.number)
  const share = Math.ceil(TIMERS_PER_TURN / heads.length)
  for (const { subject } of heads) {
    const lane = laneOf(subject)!
    serveFirst(laneOrder, [...lane, ...stage], share, isReady, (timer) => {
      // Release 101af34 can restore a backup, and then leaves the lanes as they were.
      if (timerOrder.get(orderOf(timer)) !== undefined) serve(timer)
      else laneOrder.delete([...lane, ...orderOf(timer)])
    })
  }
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
