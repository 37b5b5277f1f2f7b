import { ConfigError } from 'rxraft'
import * as check from './checks.ts'
import type { TimetableOptions } from './client/timetable.ts'
import { newJob } from './newJob.ts'
import {
  beginsAtOnce,
  isBounded,
  MAX_SCHEDULES,
  NO_NEXT,
  UNPLANNED,
  type Bounds,
  type ResultOf,
  type ScheduledJobOptions,
  type SetSchedule,
  type Timing,
  type When,
} from './protocol.ts'
import type { Rule } from './rules.ts'
import { checkListedZone } from './timeZones.ts'

/** Options of `setSchedule`. */
export interface StoredScheduleOptions extends TimetableOptions, ScheduledJobOptions {
  /** What a firing does while an earlier run of this schedule has begun and is unfinished: nothing, wait in line, or run beside it. Default: `skip`; with `missed: 'all'`, `wait`. */
  readonly overlap?: 'skip' | 'wait' | 'allow'
  /** The schedule has no time before this `Date`, or these ms since 1970. With `immediately`, it first fires then. Default: none. */
  readonly startAt?: Date | number | undefined
  /** The schedule has no time after this one. It stays stored until you delete it. Default: none. */
  readonly endAt?: Date | number | undefined
}

/** Options of `deleteSchedule`. */
export interface DeleteScheduleOptions {
  /** Also removes the jobs that the schedule has added, in any state, and aborts those that run. Default: `false`. */
  readonly removeJobs?: boolean
}

/** A name such as `@daily`, or five or six fields. */
const FIELDS = /^(@\w+|[^\s:]+(\s+[^\s:]+){4,5})$/

function boundsOf(options: StoredScheduleOptions): Bounds {
  const bounds: { startAt?: number; endAt?: number } = {}
  for (const name of ['startAt', 'endAt'] as const) {
    const given = options[name]
    if (given === undefined) continue
    const time = typeof given === 'number' ? given : (given?.getTime?.() ?? NaN)
    if (!Number.isInteger(time) || time < 0 || time > NO_NEXT)
      throw new ConfigError(
        name,
        given,
        'a valid Date from 1970 on, or whole milliseconds since then',
      )
    bounds[name] = time
  }
  const { startAt = 0, endAt = NO_NEXT } = bounds
  if (endAt >= startAt) return bounds
  const [start, end] = [startAt, endAt].map((time) => new Date(time).toISOString())
  throw new ConfigError('endAt', end, `no earlier than startAt, which is ${start}`)
}

/** Throws `ConfigError`. The caller checks the expression and the time zone, and adds the times. */
export function newSchedule(
  queue: string,
  name: string,
  when: When,
  value: unknown,
  options: StoredScheduleOptions,
  readBounds = boundsOf,
): SetSchedule {
  check.name(name, 'name')
  check.object(options, 'options')
  const { timeZone = 'UTC', missed = 'once', missedAfter = 10_000 } = options
  // With `skip`, the firings during a long catch-up would be dropped.
  const { overlap = missed === 'all' ? 'wait' : 'skip' } = options
  const timing = { when, timeZone, missed, missedAfter, overlap, ...readBounds(options) }
  check.timing(timing, 'options')
  if (typeof when !== 'string') {
    if (timeZone !== 'UTC')
      throw new ConfigError(
        'timeZone',
        timeZone,
        'left out beside `every`: for a local time, give a cron expression',
      )
    timing.when = { every: when.every, ...(beginsAtOnce(when) && { immediately: true }) }
  } else if (!FIELDS.test(when.trim())) {
    // The library would take a date, which engines parse differently, or a year, which may be over.
    throw new ConfigError(
      'expression',
      when,
      "a cron expression of five or six fields, such as '0 3 * * *'. For a single run, add a job with runAt",
    )
  }
  // `Intl` also takes offsets on some servers, and abbreviations: BST for Bangladesh.
  if (!timeZone.includes('/')) checkListedZone(timeZone)
  const job = newJob({ wallClock: () => 0 }, value, { ...options, runAt: undefined })
  const command = {
    type: isBounded(timing) ? 'setBoundedSchedule' : 'setSchedule',
    name: queue,
    schedule: name,
    timing,
    job,
    after: undefined,
    next: UNPLANNED,
  } as const
  check.checkCommand(command)
  return command
}

export function ruleFor(timing: Timing): Rule {
  if (isBounded(timing)) return 'scheduleBounds'
  return beginsAtOnce(timing.when) ? 'immediately' : 'storedSchedules'
}

/** Throws `ConfigError` if the cluster has refused a schedule. */
export function checkAccepted(queue: string, result: ResultOf<'setSchedule'>): void {
  if (result !== true) throw result === false ? tooManySchedules(queue) : heapTooSmall()
}

const heapTooSmall = (): ConfigError =>
  new ConfigError(
    'the memory for stored schedules and their jobs',
    'used up',
    "at most a quarter of the smallest server's heap: delete schedules, or raise --max-old-space-size on every server",
  )

const tooManySchedules = (queue: string): ConfigError =>
  new ConfigError(
    `the number of schedules in the queue ${JSON.stringify(queue)}`,
    MAX_SCHEDULES + 1,
    `at most ${MAX_SCHEDULES}: delete one, or use a second queue`,
  )
