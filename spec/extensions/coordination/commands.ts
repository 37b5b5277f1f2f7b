import {
  coordination,
  type CoordinationCommand as Command,
  type CoordinationState,
} from 'rxraft/coordination'
import { seeded } from 'rxraft/testing'
import { countersOf } from '../../../extensions/coordination/machine/transaction.ts'

const machine = coordination.coordination
export const value = Uint8Array.of(1)
export const sessionOf = (id: string) => ({
  id,
  label: id,
  timeout: 100,
  origin: { process: id, crashTimeout: 50 },
})
/** Names that begin with each other, or that SQL text cannot hold. */
export const NAMES = ['a', 'a"', 'a\0😀']

export function tickOf({ tables }: CoordinationState, ms: number, term = 1): Command {
  const { now, ticks, timers, awaitsDate } = countersOf(tables).clock
  const date = awaitsDate && { date: now + ms }
  return { type: 'tick', now: now + ms, ticks, timers, term, wall: now, ...date }
}

export function randomCommand(
  state: CoordinationState,
  random: () => number,
  term: number,
): Command {
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!
  const name = pick(...NAMES)
  const session = sessionOf(pick(...NAMES))
  const jobs = state.tables.jobs.scan([name])
  const id = pick(1, ...jobs.map((job) => job.id))
  const reports = jobs
    .filter(() => random() < 0.4)
    .map(({ id, fence }) => ({
      id,
      fence,
      ...pick({ result: value }, { error: 'broken', failure: value, retryAfter: 5 }),
    }))
  const job = () => ({
    value,
    key: pick(undefined, ...NAMES),
    once: pick(undefined, undefined, name),
    ...pick({}, {}, { onceUntil: pick('start' as const, 'end' as const) }, { replace: true }),
    delay: pick(0, 50),
    priority: pick(-1, 0, 999_999),
    attempts: pick(1, 2),
    backoff: 10,
    jitter: 0.5,
    maxLosses: pick(1, 2, 4),
    trace: name,
  })
  const limit = { per: pick(100, 9000), max: 2 }
  const at = countersOf(state.tables).clock.now
  const later = {
    at,
    wants: pick('share', 'all', 'weak', 'strong'),
    isBack: id % 2 === 0,
    isAhead: id % 3 === 0,
    worker: jobs.length % 3,
    skipsSuspects: pick(true, false),
    retention: pick({}, { keepBytes: 3, keepFor: 100, keepFailed: 2, keepFailedFor: 300 }),
  } as const
  const timetable = {
    name,
    expression: pick(...NAMES),
    timeZone: 'UTC',
    next: 1,
    process: session.id,
  }
  const { rules = 0 } = countersOf(state.tables)
  if (rules >= 7 && random() < 0.1) {
    const named = pick(
      {},
      { keep: 1, onceFor: 0 },
      { limit },
      { limit: Infinity, keepFor: Infinity },
    )
    return pick<Command>(
      { type: 'add', name, jobs: [{ ...job(), date: at + pick(10, 5000) }], at },
      { type: 'work', name, session, reports, take: 2, keep: 2, onceFor: 100, ...later, named },
    )
  }
  if (rules >= 4 && random() < 0.25) {
    const address = { name, schedule: pick(...NAMES) }
    const overlap = pick('skip' as const, 'wait' as const, 'allow' as const)
    const timing = {
      when: pick(...NAMES),
      timeZone: 'UTC',
      missed: pick('once' as const, 'skip' as const, 'all' as const),
      missedAfter: 100,
      overlap,
    } as const
    const advances = state.tables.storedSchedules
      .scan([])
      .map(({ next, number }) => [next, number, at, at + 1, pick(true, false), 1, 2] as const)
    return pick<Command>(
      {
        ...(rules >= 6 && id % 2 === 0
          ? { type: 'setBoundedSchedule', timing: { ...timing, startAt: at, endAt: at + id } }
          : { type: 'setSchedule', timing }),
        ...address,
        job: job(),
        after: pick(at, undefined),
        next: at,
      },
      { type: 'deleteSchedule', ...address, removeJobs: pick(true, false) },
      { type: 'runSchedule', ...address, at },
      { type: 'advanceSchedules', at, advances },
      { type: 'pause', name, isPaused: pick(true, false, false), at },
      { type: 'setMaxRunning', name, maxRunning: pick(1, 3, Infinity) },
    )
  }
  if (rules >= 3 && random() < 0.05) {
    const window = state.tables.timers.get(['limit', name, limit.per])?.number ?? 0
    return pick<Command>(
      { type: 'removeByOnce', name, once: name },
      { type: 'refund', name, per: limit.per, cost: 1, window },
    )
  }
  if (countersOf(state.tables).rules !== undefined && random() < 0.1) {
    return pick<Command>(
      { type: pick('retryAll', 'deleteQueue', 'deleteShared', 'listen'), name },
      { type: 'removeAll', name, state: pick('waiting', 'running', 'delayed', 'failed') },
      { type: 'deleteLimit', name, isPrefix: pick(true, false) },
      { type: 'gone', process: name },
    )
  }
  return pick<Command>(
    tickOf(state, 30, term),
    tickOf(state, pick(200, 6000), term),
    { type: 'add', name, jobs: [job(), job()], at, marksKnown: true },
    pick<Command>(
      { type: 'schedule', ...timetable, after: at, isDefence: pick(true, false) },
      {
        type: 'fire',
        ...timetable,
        due: at,
        at,
        unlessBusy: true,
        timing: { missed: id % 2 ? 'once' : 'skip', missedAfter: 100 },
        skipped: { after: state.tables.schedules.get([name])?.after ?? 0, count: 1 },
        add: { queue: name, job: job() },
      },
      { type: 'set', name, value, ...pick({}, { version: 0 }) },
    ),
    { type: 'work', name, session, reports, take: 2, keep: 2, onceFor: 100, ...later },
    { type: 'work', name, session, reports, take: 3, keep: 2, onceFor: 100, limit },
    { type: 'acquire', kind: 'lock', name, session },
    {
      type: 'release',
      session,
      fences: [pick(0, ...state.tables.claims.scan([]).map(({ fence }) => fence))],
    },
    { type: pick('retry', 'remove', 'observe'), name, id, at },
    pick<Command>({ type: 'renew', session }, { type: 'limit', name, ...limit, cost: 1 }),
  )
}

/** Applies random commands, and returns each with its result and the state after it. */
export function randomHistory(seed: number, length: number, ...upgradesAt: number[]) {
  const random = seeded(seed)
  let state = machine.initial
  return Array.from({ length }, (_, i) => {
    const term = 1 + Math.floor(i / 150)
    const command: Command = upgradesAt.includes(i)
      ? { type: 'upgrade', rules: upgradesAt.indexOf(i) + 1 }
      : randomCommand(state, random, term)
    const entry = { index: i + 1, term, command }
    const [next, result] = machine.apply(state, entry.command, entry)
    return { ...entry, result, state: (state = next) }
  })
}
