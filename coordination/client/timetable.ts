import { Cron } from 'croner'
import { ConfigError } from 'rxraft'
import * as check from '../checks.ts'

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
  readonly #cron: Cron
  readonly #missed: TimetableOptions['missed']
  readonly #missedAfter: number

  constructor(
    readonly expression: string,
    { timeZone = 'UTC', missed = 'once', missedAfter = 10_000 }: TimetableOptions,
  ) {
    check.name(expression, 'expression')
    check.oneOf('skip', 'once', 'all')(missed, 'missed')
    check.duration(100)(missedAfter, 'missedAfter')
    this.timeZone = timeZone
    this.#missed = missed
    this.#missedAfter = missedAfter
    this.#cron = parse(expression, timeZone)
  }

  /** Returns `undefined` if the expression names no later time. */
  next(after: number): number | undefined {
    return this.#cron.nextRun(new Date(after))?.getTime()
  }

  /** Like `next`, but leaves out the missed firings that are not wanted. */
  nextWanted(after: number, now: number): number | undefined {
    const next = this.next(after)
    const missedUpTo = now - this.#missedAfter
    if (next === undefined || next > missedUpTo || this.#missed === 'all') return next
    return this.#missed === 'skip' ? this.next(missedUpTo) : this.#latest(next, missedUpTo)
  }

  /** Bisects with `next`, so that both agree around a change of daylight saving time. */
  #latest(first: number, upTo: number): number {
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

function parse(expression: string, timeZone: string): Cron {
  // An offset is much faster than a named zone.
  const zone = timeZone === 'UTC' ? { utcOffset: 0 } : { timezone: checkTimeZone(timeZone) }
  const invalid = (reason: string) =>
    new ConfigError('expression', expression, `a cron expression such as '0 3 * * 1-5' (${reason})`)
  let cron: Cron
  try {
    cron = new Cron(expression.trim(), zone)
    if (cron.nextRun(new Date(0)) !== null) return cron
  } catch (error) {
    throw invalid((error as Error).message)
  }
  throw invalid('this one names no day that exists')
}

function checkTimeZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  } catch {
    throw new ConfigError('timeZone', timeZone, "an IANA time zone, such as 'Europe/Berlin'")
  }
}
