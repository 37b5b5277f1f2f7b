import type { Command } from '../protocol.ts'
import { noteTick } from './attendance.ts'
import type { Key, QueueRow, Table, Tables, Timer, TimerStart, TimerSubject } from './tables.ts'
import type { Transaction } from './transaction.ts'

/** A tick starts and fires at most this many timers, so that no command takes long. */
const TIMERS_PER_TICK = 1000
/** With the rule `timerLanes`, it fires this many in the order of their times, and about as many by lanes. A job waits behind several ticks. */
const TIMERS_PER_TURN = 50
/** It starts more than it fires, because that is cheap, and a timer that starts late fires late. */
const STARTS_PER_TURN = 250
/** With the rule `ticksKeepUp`, it also starts and fires as many as were set since the previous tick, up to this many. So it keeps up with any callers. */
const MAX_EXTRA = 5000
/** With the rule `boundedWork`, it serves the lanes of this many queues. */
const QUEUES_PER_TICK = 256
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
const DATED = [2]

const orderOf = ({ isStarted, isDate, time, number }: Timer): Key =>
  isStarted ? [...(isDate ? DATED : STARTED), time, number] : [...NEW, number]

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

/** Fires with the first tick that brings this date, however long the servers were down. */
export function setTimerOn(tx: Transaction, subject: TimerSubject, date: number): void {
  const { now, timers, wakeAt } = tx.clock
  store(tx, { subject, number: timers + 1, isStarted: true, time: date, isDate: true })
  const neededAt = Math.min(wakeAt, now + START_INTERVAL)
  tx.clock = { ...tx.clock, timers: timers + 1, wakeAt: neededAt, awaitsDate: true }
}

function setTimer(tx: Transaction, subject: TimerSubject, isStarted: boolean, time: number): void {
  cancelTimer(tx, subject)
  const { now, timers, wakeAt } = tx.clock
  store(tx, { subject, number: timers + 1, isStarted, time })
  const neededAt = isStarted ? time : now + START_INTERVAL
  tx.clock = { ...tx.clock, timers: timers + 1, wakeAt: Math.min(wakeAt, neededAt) }
}

function store(tx: Transaction, timer: Timer): void {
  const { tables } = tx
  tables.timers.set(timer.subject, timer)
  tables.timerOrder.set(orderOf(timer), timer)
  const lane = tx.allows('timerLanes') && laneOf(timer.subject)
  if (lane) tables.laneOrder.set([...lane, ...orderOf(timer)], timer)
}

function unlist(tx: Transaction, timer: Timer): void {
  const { tables } = tx
  tables.timerOrder.delete(orderOf(timer))
  const lane = tx.allows('timerLanes') && laneOf(timer.subject)
  if (lane) tables.laneOrder.delete([...lane, ...orderOf(timer)])
}

export function cancelTimer(tx: Transaction, subject: TimerSubject): void {
  const timer = tx.tables.timers.get(subject)
  if (timer === undefined) return
  tx.tables.timers.delete(subject)
  unlist(tx, timer)
}

/** `Infinity` until a tick has known the timer. */
export function dueOf({ timerStarts }: Tables, { isStarted, time, number }: Timer): number {
  return isStarted ? time : (timerStarts.scan([], 1, [number])[0]?.at ?? Infinity) + time
}

export function timeLeft({ tables, clock }: Transaction, timer: Timer | undefined): number {
  if (timer === undefined) return 0
  const due = dueOf(tables, timer)
  return due === Infinity ? timer.time : Math.max(1, due - clock.now)
}

/** Whether the time of a subject is over, although its timer may wait behind others. Earlier rules wait for the timer. */
export function isOver(
  tx: Pick<Transaction, 'tables' | 'clock' | 'allows'>,
  subject: TimerSubject,
): boolean {
  const { tables, clock } = tx
  const timer = tx.allows('dueTimes') ? tables.timers.get(subject) : undefined
  return timer !== undefined && dueOf(tables, timer) <= clock.now
}

/** Returns the ids of the first jobs of a queue whose delays are over. */
export function dueJobs(tx: Transaction, queue: string, most: number): number[] {
  const { laneOrder, timerOrder } = tx.tables
  const dueIn = (stage: Key, upTo: number, limit: number): number[] => {
    const lane = ['job', queue, ...stage]
    const isDue = ({ time }: Timer): boolean => time <= upTo
    if (!laneOrder.scan(lane, 1).some(isDue)) return []
    return laneOrder
      .scan(lane, limit)
      .filter((timer) => isDue(timer) && timerOrder.get(orderOf(timer)) !== undefined)
      .map(({ subject }) => subject[2] as number)
  }
  const { now, date } = tx.clock
  const ids = dueIn(STARTED, now, most)
  return date === undefined || ids.length >= most
    ? ids
    : [...ids, ...dueIn(DATED, date, most - ids.length)]
}

/** Moves the clock. Ignores a tick whose server did not know the previous tick, or the present term. */
export function tick(
  tx: Transaction,
  { now, ticks, timers, term, wall, date, restored = 0 }: Command<'tick'>,
  fire: (subject: TimerSubject) => void,
): undefined {
  if (ticks !== tx.clock.ticks || term !== tx.position.term || now < tx.clock.now) return
  noteTick(tx, wall)
  tx.clock = { ...tx.clock, now, ticks: ticks + 1, ...(wall !== undefined && { wall }) }
  const { timerOrder } = tx.tables
  // The server read its clock before it knew of later timers.
  const isKnown = ({ number }: Timer): boolean => number <= timers
  const isDue = ({ time }: Timer): boolean => time <= now
  const start = (timer: Timer): void => {
    unlist(tx, timer)
    const passed =
      tx.allows('restoredDelays') && timer.number <= restored ? timeSinceAdding(tx, timer) : 0
    const due = tx.allows('dueTimes') ? dueOf(tx.tables, timer) : Infinity
    const time = Math.min(due, now + Math.max(0, timer.time - passed))
    store(tx, { ...timer, isStarted: true, time })
  }
  const end = ({ subject }: Timer): void => {
    cancelTimer(tx, subject)
    fire(subject)
  }
  const { knownTimers = 0 } = tx.counters
  const known = Math.min(timers, tx.clock.timers)
  const extra = tx.allows('ticksKeepUp') ? Math.max(0, Math.min(known - knownTimers, MAX_EXTRA)) : 0
  const most = tx.allows('timerLanes') ? TIMERS_PER_TURN + extra : TIMERS_PER_TICK
  const mostStarts = tx.allows('timerLanes') ? STARTS_PER_TURN + extra : TIMERS_PER_TICK
  timerOrder.scan(NEW, mostStarts).filter(isKnown).forEach(start)
  const { servedQueue } = tx.counters
  const queues = () => queuesAfter(tx, servedQueue)
  serveLanes(tx, queues, NEW, isKnown, start)
  serveFirst(timerOrder, STARTED, most, isDue, end)
  serveLanes(tx, queues, STARTED, isDue, end)
  if (tx.clock.awaitsDate === true) {
    const hasCome = ({ time }: Timer): boolean => date !== undefined && time <= date
    serveFirst(timerOrder, DATED, most, hasCome, end)
    serveLanes(tx, queues, DATED, hasCome, end)
    const awaitsDate = timerOrder.scan(DATED, 1).length > 0
    tx.clock = { ...tx.clock, awaitsDate, date: awaitsDate ? date : undefined }
  }
  if (tx.allows('dueTimes')) noteStart(tx, known)
  tx.clock = { ...tx.clock, wakeAt: nextTickAt(tx) }
}

/** A timer counts from the first tick that knows it, even if a later one starts it. */
function noteStart(tx: Transaction, upTo: number): void {
  const { timerOrder, timerStarts } = tx.tables
  const first = timerOrder.scan(NEW, 1)[0]?.number ?? Infinity
  if (upTo > (tx.counters.knownTimers ?? 0)) {
    tx.counters = { ...tx.counters, knownTimers: upTo }
    if (first <= upTo) timerStarts.set([upTo], { upTo, at: tx.clock.now })
  }
  const isSpent = (start: TimerStart): boolean => start.upTo < first
  serveFirst(timerStarts, [], Infinity, isSpent, (start) => timerStarts.delete([start.upTo]))
}

/** A backup can have delays that no tick has started yet. They must not begin anew. */
function timeSinceAdding({ tables, clock: { wall = 0 } }: Transaction, { subject }: Timer): number {
  const job = subject[0] === 'job' ? tables.jobs.get([subject[1], subject[2]]) : undefined
  return job?.attempt === 0 ? Math.max(0, wall - (job.addedAt ?? wall)) : 0
}

/** Reads one row at a time, because serving a timer can cancel or set others. */
function serveFirst<T>(
  table: Table<T>,
  prefix: Key,
  most: number,
  isReady: (row: T) => boolean,
  serve: (row: T) => void,
): void {
  for (let served = 0; served < most; served++) {
    const [row] = table.scan(prefix, 1)
    if (row === undefined || !isReady(row)) return
    serve(row)
  }
}

/** Many queues take turns, so this notes where the next tick goes on. */
function queuesAfter(tx: Transaction, name: string | undefined): QueueRow[] {
  if (!tx.allows('boundedWork')) return tx.tables.queues.scan([])
  const queues = tx.tables.queues.scan([], QUEUES_PER_TICK, name === undefined ? [] : [name, 0])
  const servedQueue = queues[QUEUES_PER_TICK - 1]?.name
  if (servedQueue !== name) tx.counters = { ...tx.counters, servedQueue }
  return queues
}

/** While more timers are ready than a tick takes, each lane gets an equal share of a further turn. */
function serveLanes(
  tx: Transaction,
  queues: () => QueueRow[],
  stage: Key,
  isReady: (timer: Timer) => boolean,
  serve: (timer: Timer) => void,
): void {
  const { timerOrder, laneOrder } = tx.tables
  if (!tx.allows('timerLanes') || !timerOrder.scan(stage, 1).some(isReady)) return
  const ofQueues = queues().flatMap(({ name, delayed }) => (delayed > 0 ? [['job', name]] : []))
  const heads = [...SHARED_LANES.map((type) => [type]), ...ofQueues]
    .flatMap((lane) => laneOrder.scan([...lane, ...stage], 1))
    .filter(isReady)
    .sort((a, b) => a.number - b.number)
  const share = Math.ceil(TIMERS_PER_TURN / heads.length)
  for (const { subject } of heads) {
    const lane = laneOf(subject)!
    serveFirst(laneOrder, [...lane, ...stage], share, isReady, (timer) => {
      // Release "0.2 with replicas" can restore a backup, and then leaves the lanes as they were.
      if (timerOrder.get(orderOf(timer)) !== undefined) serve(timer)
      else laneOrder.delete([...lane, ...orderOf(timer)])
    })
  }
}

/** The time of the log at which the first date will have come. */
function firstDateAt({ tables, clock: { now, date, awaitsDate } }: Transaction): number {
  if (awaitsDate !== true) return Infinity
  if (date === undefined) return now + START_INTERVAL
  return now + Math.max(0, tables.timerOrder.scan(DATED, 1)[0]!.time - date)
}

function nextTickAt(tx: Transaction): number {
  const { timerOrder, windows } = tx.tables
  const { now, wall } = tx.clock
  const due = Math.min(timerOrder.scan(STARTED, 1)[0]?.time ?? Infinity, firstDateAt(tx))
  if (timerOrder.scan(NEW, 1).length > 0) return Math.min(due, now + START_INTERVAL)
  if (due === Infinity) return due
  const hasLimit = windows.scan(['limit'], 1).length > 0
  const idleInterval = wall === undefined ? IDLE_INTERVAL : DATED_IDLE_INTERVAL
  return Math.min(due, now + (hasLimit ? LIMIT_INTERVAL : idleInterval))
}
