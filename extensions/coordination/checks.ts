import { ConfigError } from 'rxraft'
import { NO_NEXT, type Command, type CommandType, type Query, type QueryType } from './protocol.ts'
import { allSets } from './rules.ts'

/** Throws `ConfigError` for an invalid value. */
export type Check = (value: unknown, name: string) => void

export const expecting =
  (expected: string, isValid: (value: unknown) => boolean): Check =>
  (value, name) => {
    if (!isValid(value)) throw new ConfigError(name, value, expected)
  }

export const whole = (min: number, max: number): Check =>
  expecting(
    `a whole number from ${min} to ${max}`,
    (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  )

/** Half of a character, as `slice` can leave it. No command can contain one. */
export const LONE_SURROGATE = /\p{Surrogate}/gu

const isText = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'string' &&
  value.length >= min &&
  value.length <= max &&
  value.search(LONE_SURROGATE) < 0

const text = (min: number, max: number): Check =>
  expecting(`a string of ${min} to ${max} whole characters`, (value) => isText(value, min, max))

export const oneOf = (...values: readonly unknown[]): Check =>
  expecting(`one of ${values.join(', ')}`, (value) => values.includes(value))

export const optional =
  (check: Check): Check =>
  (value, name) => {
    if (value !== undefined) check(value, name)
  }

export const object = expecting('an object', (value) => typeof value === 'object' && value !== null)
export const array = expecting('an array', Array.isArray)

export function fields(checks: Readonly<Record<string, Check>>): Check {
  const entries = Object.entries(checks)
  return (value, name) => {
    object(value, name)
    for (const [field, check] of entries) check((value as Record<string, unknown>)[field], field)
  }
}

const listOf =
  (check: Check): Check =>
  (value, name) => {
    array(value, name)
    for (const item of value as unknown[]) check(item, name)
  }

/** About 30 years. */
export const MAX_DURATION = 1e12

export const duration = (min: number, max = MAX_DURATION): Check =>
  expecting(
    `milliseconds from ${min} to ${max}`,
    (value) => typeof value === 'number' && value >= min && value <= max,
  )

/** A longer timer of JavaScript fires at once. */
export const timerDuration = (min: number): Check => duration(min, 2 ** 31 - 1)

export const MAX_PRIORITY = 1_000_000
export const MAX_ERROR_LENGTH = 2000

export const callable = expecting('a function', (value) => typeof value === 'function')
const MAX_NAME_LENGTH = 1024
export const name = text(1, MAX_NAME_LENGTH)
const count = whole(0, Number.MAX_SAFE_INTEGER)
export const sessionTimeout = whole(10, 3_600_000)
const positive = whole(1, Number.MAX_SAFE_INTEGER)
const bytes = expecting(
  'bytes',
  (value) =>
    value instanceof Uint8Array || Object.prototype.toString.call(value) === '[object Uint8Array]',
)
export const flag = oneOf(true, false)
const kind = oneOf('lock', 'leader')
const session = fields({ id: name, label: name, timeout: sessionTimeout })
const timetable = { name, expression: name, timeZone: name, next: optional(count) }
const jobAddress = { name, id: positive }
const rateFields = { per: duration(1), max: positive }
export const rate = fields(rateFields)

const job02 = fields({
  value: bytes,
  key: optional(name),
  delay: optional(duration(0)),
  once: optional(name),
  priority: optional(whole(-MAX_PRIORITY, MAX_PRIORITY)),
  attempts: optional(positive),
  backoff: optional(duration(0)),
})

const report = fields({
  id: positive,
  fence: count,
  result: optional(bytes),
  error: optional(text(0, MAX_ERROR_LENGTH)),
  isFinal: optional(flag),
})

function byType<T extends string>(checks: Readonly<Record<T, Check>>): Check {
  const hasType = fields({ type: oneOf(...Object.keys(checks)) })
  return (value, name) => {
    hasType(value, name)
    checks[(value as { type: T }).type](value, name)
  }
}

const COMMANDS_02 = {
  add: fields({ name, jobs: listOf(job02) }),
  work: fields({
    name,
    session,
    reports: listOf(report),
    take: count,
    keep: count,
    onceFor: duration(0),
    limit: optional(rate),
  }),
  tick: fields({ now: count, ticks: count, timers: count, term: count }),
  renew: fields({ session }),
  release: fields({ session, fences: listOf(count) }),
  acquire: fields({ name, kind, session }),
  progress: fields({ ...jobAddress, fence: count, progress: bytes }),
  observe: fields(jobAddress),
  retry: fields(jobAddress),
  remove: fields(jobAddress),
  pause: fields({ name, isPaused: flag }),
  limit: fields({ name, ...rateFields, cost: count }),
  set: fields({ name, value: bytes, version: optional(count) }),
  schedule: fields({ ...timetable, after: count }),
  fire: fields({ ...timetable, due: count, add: optional(fields({ queue: name, job: job02 })) }),
  unschedule: fields({ name }),
}

/** What version 0.2 accepts. It ignores later fields. */
export const command02 = byType(COMMANDS_02)

const both =
  (first: Check, second: Check): Check =>
  (value, name) => {
    first(value, name)
    second(value, name)
  }

const share = expecting(
  'a number from 0 to 1',
  (value) => typeof value === 'number' && value >= 0 && value <= 1,
)
const laterJob = fields({ jitter: optional(share), maxLosses: optional(positive) })
const onceFields = { onceUntil: optional(oneOf('start', 'end')), replace: optional(flag) }
export const job = both(both(job02, laterJob), fields({ trace: optional(name), ...onceFields }))

/** Earlier releases accept any `trace` in a command, so the machine must not refuse one either. */
export const isTrace = (value: unknown): value is string => isText(value, 1, MAX_NAME_LENGTH)

export const isDate = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0

const state = oneOf('waiting', 'delayed', 'running', 'done', 'failed')
const at = optional(count)
const laterSession = fields({
  origin: optional(fields({ process: name, server: optional(name), crashTimeout: sessionTimeout })),
})

const retention = fields({
  keepBytes: optional(count),
  keepFor: optional(duration(0)),
  keepFailed: optional(count),
  keepFailedFor: optional(duration(0)),
})

const extended = (type: keyof typeof COMMANDS_02, later: Readonly<Record<string, Check>>): Check =>
  both(COMMANDS_02[type], fields(later))

const COMMANDS_03 = {
  ...COMMANDS_02,
  add: extended('add', { at, jobs: listOf(laterJob), marksKnown: optional(flag) }),
  work: extended('work', {
    at,
    session: laterSession,
    reports: listOf(fields({ failure: optional(bytes), retryAfter: optional(duration(0)) })),
    retention: optional(retention),
    wants: optional(oneOf('share', 'all', 'weak', 'strong')),
    skipsSuspects: optional(flag),
  }),
  tick: extended('tick', { wall: at }),
  renew: extended('renew', { session: laterSession }),
  acquire: extended('acquire', { session: laterSession }),
  schedule: extended('schedule', { process: optional(name), isDefence: optional(flag) }),
  fire: extended('fire', {
    at,
    add: optional(fields({ job: laterJob })),
    unlessBusy: optional(flag),
    hasWaited: optional(flag),
    process: optional(name),
  }),
  upgrade: fields({ rules: oneOf(1, 2) }),
  gone: fields({ process: name }),
  retryAll: fields({ name, upTo: optional(count) }),
  removeAll: fields({ name, state, upTo: optional(count) }),
  deleteQueue: fields({ name }),
  deleteShared: fields({ name }),
  deleteLimit: fields({ name, isPrefix: flag }),
  listen: fields({ name }),
}

/** What version 0.3 accepts. It ignores later fields. */
export const command03 = byType(COMMANDS_03)

const COMMANDS_05 = {
  ...COMMANDS_03,
  add: both(COMMANDS_03.add, fields({ jobs: listOf(fields(onceFields)) })),
  fire: both(COMMANDS_03.fire, fields({ add: optional(fields({ job: fields(onceFields) })) })),
  upgrade: fields({ rules: oneOf(...allSets()) }),
  removeByOnce: fields({ name, once: name }),
  refund: fields({ name, per: rateFields.per, cost: count, window: count }),
}

/** What versions 0.4 and 0.5 accept. */
export const command05 = byType(COMMANDS_05)

/** One command copies the values of hundreds of schedules into their jobs. */
const MAX_SCHEDULE_BYTES = 16 * 1024

const time = whole(0, NO_NEXT)
const scheduleAddress = { name, schedule: name }

const intervalWith = (...forms: string[]): Check =>
  both(
    expecting("a cron expression such as '0 3 * * *', or { every: milliseconds }", (value) =>
      forms.includes(
        Object.keys(Object(value) as object)
          .sort()
          .join(),
      ),
    ),
    fields({
      every: expecting(
        `whole milliseconds from 100 to ${MAX_DURATION}`,
        (value) => Number.isInteger(value) && Number(value) >= 100 && Number(value) <= MAX_DURATION,
      ),
      immediately: optional(flag),
    }),
  )

const missedFields = { missed: oneOf('skip', 'once', 'all'), missedAfter: duration(100) }

const timingWith = (interval: Check): Check =>
  fields({
    when: (value, field) => (typeof value === 'string' ? name : interval)(value, field),
    timeZone: name,
    ...missedFields,
    overlap: oneOf('skip', 'wait', 'allow'),
  })

export const timing = timingWith(intervalWith('every', 'every,immediately'))

const scheduledJob = both(job, (sent) => {
  const { length } = (sent as { value: Uint8Array }).value
  if (length <= MAX_SCHEDULE_BYTES) return
  const expected = `at most ${MAX_SCHEDULE_BYTES} bytes in a schedule: store an id instead`
  throw new ConfigError('the size of the value', length, expected)
})

const maxRunning = expecting(
  'a whole number from 1 on, or Infinity for no limit. To start no job, call pause()',
  (value) => value === Infinity || (Number.isSafeInteger(value) && Number(value) >= 1),
)

const advance = both(array, fields({ 0: time, 1: count, 2: time, 3: time, 4: flag }))

const scheduleFields = {
  ...scheduleAddress,
  timing,
  job: scheduledJob,
  after: optional(time),
  next: time,
}

const COMMANDS_06 = {
  ...COMMANDS_05,
  setMaxRunning: fields({ name, maxRunning }),
  setSchedule: fields({ ...scheduleFields, timing: timingWith(intervalWith('every')) }),
  deleteSchedule: fields({ ...scheduleAddress, removeJobs: flag }),
  runSchedule: fields({ ...scheduleAddress, at: time }),
  advanceSchedules: fields({ at: time, advances: listOf(advance) }),
}

/** What version 0.6 accepts. It ignores later fields. */
export const command06 = byType(COMMANDS_06)

const heap = fields({ server: name, bytes: count, members: array })
const dropped = fields({ 5: optional(count), 6: optional(count) })

const COMMANDS_07 = {
  ...COMMANDS_06,
  upgrade: both(COMMANDS_06.upgrade, fields({ heap: optional(heap) })),
  work: both(COMMANDS_06.work, fields({ isBack: optional(flag), worker: optional(count) })),
  pause: both(COMMANDS_06.pause, fields({ at })),
  fire: both(
    COMMANDS_06.fire,
    fields({
      timing: optional(fields(missedFields)),
      skipped: optional(fields({ after: count, count })),
    }),
  ),
  setSchedule: fields(scheduleFields),
  advanceSchedules: fields({ at: time, advances: listOf(both(advance, dropped)) }),
}

/** What version 0.7 accepts. It ignores later fields. */
export const command07 = byType(COMMANDS_07)

const bounds = fields({ startAt: optional(time), endAt: optional(time) })

const COMMANDS_08 = {
  ...COMMANDS_07,
  setBoundedSchedule: fields({ ...scheduleFields, timing: both(timing, bounds) }),
}

/** What versions 0.8 and 0.9 accept. They ignore later fields. */
export const command08 = byType(COMMANDS_08)

const orInfinity =
  (check: Check): Check =>
  (value, name) => {
    if (value !== undefined && value !== Infinity) check(value, name)
  }

export const queueOptions = fields({
  keep: optional(count),
  keepBytes: orInfinity(count),
  keepFor: orInfinity(duration(0)),
  keepFailed: orInfinity(count),
  keepFailedFor: orInfinity(duration(0)),
  onceFor: optional(duration(0)),
  limit: orInfinity(rate),
})

const command = byType<CommandType>({
  ...COMMANDS_08,
  work: both(COMMANDS_08.work, fields({ named: optional(queueOptions) })),
  tick: both(COMMANDS_08.tick, fields({ date: at })),
})

const page = fields({ name, state, limit: whole(1, 10_000), offset: optional(count) })

const cursor = expecting(
  'the `cursor` of a listed job',
  (value) => typeof value === 'string' && /^\d(\.\d{1,16}){2}$/.test(value),
)

const query = byType<QueryType>({
  clock: object,
  overview: fields({ name: text(0, 1024), after: optional(listOf(text(0, 1024))) }),
  counts: fields({ name }),
  job: fields(jobAddress),
  jobByOnce: fields({ name, once: name }),
  jobs: page,
  laterJobs: page,
  jobsAfter: both(page, fields({ after: cursor })),
  holder: fields({ name, kind }),
  shared: fields({ name }),
  storedSchedule: fields(scheduleAddress),
  storedSchedules: fields({
    name,
    limit: whole(1, 10_000),
    after: optional(text(0, MAX_NAME_LENGTH)),
  }),
  hasSchedules: object,
  hasCronJobs: object,
  dueSchedules: fields({ now: time, from: listOf(count) }),
  origins: object,
  space: object,
  surplus: object,
  grows: fields({ command }),
})

export const topic = fields({
  type: oneOf('queue', 'job', 'lock', 'leader', 'shared', 'events', 'process', 'time'),
  name,
})

/** Throws `ConfigError` unless the value is a command of coordination. No rule throws after this check. */
export function checkCommand(value: unknown): asserts value is Command {
  command(value, 'command')
}

/** Throws `ConfigError` unless the value is a query of coordination. */
export function checkQuery(value: unknown): asserts value is Query {
  query(value, 'query')
}
