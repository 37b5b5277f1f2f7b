import { Cron } from 'croner'
import { ConfigError } from 'rxraft'
import * as check from '../checks.ts'
import { beginsAtOnce, type Bounds, type Timing } from '../protocol.ts'
import { inZone, type Next } from './localTimes.ts'
import { remembered } from './remembered.ts'

export interface TimetableOptions {
  /** An IANA time zone, such as `Europe/Berlin`. Default: `UTC`, whatever the zone of the host. */
  readonly timeZone?: string
  /** Which missed firings happen late: none, the latest one, or all. Default: `once`. */
  readonly missed?: 'skip' | 'once' | 'all'
  /** A firing is missed if no process takes it within this many ms. Default: 10,000. */
  readonly missedAfter?: number
}

/** The times of a cron expression, in milliseconds since 1970. */
export class Timetable {
  readonly timeZone: string
  /** Returns `undefined` if the expression names no later time. */
  readonly next: Next
  readonly missed: Timing['missed']
  readonly missedAfter: number

  constructor(
    readonly expression: string,
    { timeZone = 'UTC', missed = 'once', missedAfter = 10_000 }: TimetableOptions,
    next?: Next,
    private readonly bounds: Bounds = {},
  ) {
    check.name(expression, 'expression')
    check.oneOf('skip', 'once', 'all')(missed, 'missed')
    check.duration(100)(missedAfter, 'missedAfter')
    this.timeZone = timeZone
    this.missed = missed
    this.missedAfter = missedAfter
    this.next = within(next ?? nextOf(expression, timeZone), bounds)
  }

  /** The first wanted firing from this one on. */
  wantedFrom(next: number | undefined, now: number): number | undefined {
    const missedUpTo = now - this.missedAfter
    if (next === undefined || next > missedUpTo || this.missed === 'all') return next
    return this.missed === 'skip' ? this.next(missedUpTo) : this.latest(next, missedUpTo)
  }

  /** The number of times from `first` on that come before another time. */
  count(first: number, before: number): number {
    const end = Math.min(before, (this.bounds.endAt ?? Infinity) + 1)
    if (first >= end) return 0
    const key = `${this.expression} ${this.timeZone} ${first} ${end}`
    return remembered(counts, MAX_REMEMBERED, key, () => {
      let [time, count] = [first, 0]
      for (; time < end && count < MAX_COUNTED; count++) time = this.next(time) ?? end
      return time < end ? Math.round((count * (end - first)) / (time - first)) : count
    })
  }

  /** The last time from `first` up to a time. Bisects with `next`, so that both agree around a change of daylight saving time. */
  latest(first: number, upTo: number): number {
    let [latest, end] = [first, upTo]
    while (latest < end) {
      const middle = Math.floor((latest + end) / 2)
      const next = this.next(middle) ?? Infinity
      if (next > middle && next <= upTo) latest = next
      else end = middle
    }
    return latest
  }
}

/** The times of a stored schedule, one of which is `known`. Throws `ConfigError` if this process cannot work them out. */
export function timetableOf(timing: Timing, known = 0): Timetable {
  const { when } = timing
  if (typeof when === 'string') return new Timetable(when, timing, undefined, timing)
  const { every } = when
  const origin = beginsAtOnce(when) ? known : 0
  return new Timetable(
    `every ${every} ms`,
    timing,
    (after) => origin + (Math.floor((after - origin) / every) + 1) * every,
    timing,
  )
}

const within =
  (next: Next, { startAt = -Infinity, endAt = Infinity }: Bounds): Next =>
  (after) => {
    const time = next(Math.max(after, startAt - 1))
    return time !== undefined && time > endAt ? undefined : time
  }

/** The first time of an interval with `immediately` that is set at this time. */
export function beginningOf(
  { startAt = 0, endAt = Infinity }: Bounds,
  setAt: number,
): number | undefined {
  const time = Math.max(setAt, startAt)
  return time > endAt ? undefined : time
}

const MAX_REMEMBERED = 1000
/** Beyond so many times, a count is an estimate. */
const MAX_COUNTED = 1000
const HOUR = 3_600_000

const parsed = new Map<string, Next>()
const counts = new Map<string, number>()

/** The library is slow, and thousands of schedules may ask the same. */
const nextOf = (expression: string, timeZone: string): Next =>
  remembered(parsed, MAX_REMEMBERED, JSON.stringify([expression, timeZone]), () => {
    const cron = parse(expression)
    const times = new Map<number, number | undefined>()
    const local: Next = (after) =>
      remembered(times, 64, Math.floor(after / 1000), () =>
        cron.nextRun(new Date(after))?.getTime(),
      )
    if (timeZone === 'UTC') return local
    const next = inZone(local, timeZone, hasFixedTimes(expression))
    if (cron.getOnce() === null) return next
    // A single date may have an offset of its own.
    const once = new Cron(normalize(expression), { timezone: timeZone })
    return (after) => once.nextRun(new Date(after))?.getTime()
  })

/** False for an expression that fires in every hour, or in every minute of its hours. */
function hasFixedTimes(expression: string): boolean {
  const fields = normalize(expression).split(' ')
  if (fields.length < 5) return fields[0]!.toLowerCase() !== '@hourly'
  const [minutes, hours] = fields.slice(fields.length === 5 ? 0 : 1)
  const runs = parse(`0 ${hours} * * *`).nextRuns(24, new Date(0))
  return minutes !== '*' && runs.at(-1)!.getTime() > 24 * HOUR
}

const LONG_NAME =
  /\b((sun|mon|tues|wednes|thurs|fri|satur)day|january|february|march|april|june|july|august|september|october|november|december)\b/gi
/** Of the second, minute, hour, day, month and day of the week. */
const LAST_VALUES = [59, 59, 23, 31, 12, 6]

/** Rewrites `Monday` and `0/5`, which other libraries accept. */
function normalize(expression: string): string {
  const fields = expression
    .trim()
    .replace(LONG_NAME, (name) => name.slice(0, 3))
    .split(/\s+/)
  const lasts = LAST_VALUES.slice(fields.length === 5 ? 1 : 0)
  return fields
    .map((field, i) =>
      i < lasts.length ? field.replace(/(^|,)(\d+)\//g, `$1$2-${lasts[i]}/`) : field,
    )
    .join(' ')
}

function parse(expression: string): Cron {
  const invalid = (reason: string) =>
    new ConfigError('expression', expression, `a cron expression such as '0 3 * * 1-5' (${reason})`)
  let cron: Cron
  try {
    cron = new Cron(normalize(expression), { utcOffset: 0 })
    if (cron.nextRun(new Date(0)) !== null) return cron
  } catch (error) {
    throw invalid((error as Error).message)
  }
  throw invalid('this one names no day that exists')
}
