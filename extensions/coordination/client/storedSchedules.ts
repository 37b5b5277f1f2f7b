import { concatMap, defer, finalize, throwError, timeout, type Observable } from 'rxjs'
import { Timeout } from 'rxraft'
import type { CallLogin } from 'rxraft/internal'
import * as check from '../checks.ts'
import {
  checkAccepted,
  newSchedule,
  ruleFor,
  type DeleteScheduleOptions,
  type StoredScheduleOptions,
} from '../newSchedule.ts'
import {
  beginsAtOnce,
  NO_NEXT,
  UNPLANNED,
  type DroppedFirings,
  type EncodedSchedule,
  type ScheduledJobOptions,
  type Timing,
  type When,
} from '../protocol.ts'
import { SINCE, type Rule } from '../rules.ts'
import { toPromise, type AbortOptions } from './calls.ts'
import type { Link } from './link.ts'
import { beginningOf, timetableOf } from './timetable.ts'
import { decodeValue } from './values.ts'
import type { QueueContext } from './workTypes.ts'

/** A stored schedule with its options. Times are milliseconds since 1970. */
export interface StoredSchedule<T = unknown> extends Timing, ScheduledJobOptions {
  readonly name: string
  readonly value: T
  /** The due time of its latest job. */
  readonly last: number | undefined
  /** Its next time. Absent if it has none before `endAt`, or if no process could work it out. */
  readonly next: number | undefined
  /** Its firings that did not run. Absent before the first one. */
  readonly dropped?: DroppedFirings
}

/** The calls of a queue for schedules that live in the cluster. */
export interface StoredSchedules<T> {
  /**
   * Creates or replaces a schedule that adds a job with this value at each of its times, whether or not this process
   * still runs. With the same `when` and `timeZone`, it keeps its next firing. Rejects with `ConfigError`.
   */
  setSchedule(
    name: string,
    when: When,
    value: T,
    options?: StoredScheduleOptions & AbortOptions,
  ): Promise<void>
  getSchedule(name: string, options?: AbortOptions): Promise<StoredSchedule<T> | undefined>
  /** Lists the schedules behind the name `after`: at most `limit` (default 100), and about 1 MiB. The page after the last is empty. */
  schedules(
    options?: AbortOptions & {
      readonly after?: string | null | undefined
      readonly limit?: number
    },
  ): Promise<StoredSchedule<T>[]>
  /**
   * Adds the job of a schedule now, and moves no firing. Resolves with its id, or with that of the unfinished job if
   * `overlap` skips this one. Resolves with `undefined` if there is no such schedule.
   */
  runSchedule(name: string, options?: AbortOptions): Promise<number | undefined>
  /** No job is added after this. Resolves with false if there is no such schedule. */
  deleteSchedule(name: string, options?: DeleteScheduleOptions & AbortOptions): Promise<boolean>
}

export function createStoredSchedules<T>({ link, name }: QueueContext): StoredSchedules<T> {
  const decode = (schedule: EncodedSchedule) => decodeSchedule<T>(schedule, link.clock.now())
  return {
    async setSchedule(schedule, when, value, options = {}) {
      const command = newSchedule(name, schedule, when, value, options)
      const { next } = timetableOf(command.timing)
      // A server says when "at once" is, because this clock may be some seconds off.
      const send = (after: number, login: CallLogin | undefined) =>
        link.send(
          beginsAtOnce(when) ? command : { ...command, after, next: next(after) ?? NO_NEXT },
          login,
        )
      checkAccepted(name, await toPromise(whenReady(link, send, ruleFor(command.timing)), options))
    },
    async getSchedule(schedule, options) {
      const found = await toPromise(link.query({ type: 'storedSchedule', name, schedule }), options)
      return found.schedule && decode(found.schedule)
    },
    async schedules(options = {}) {
      const { after, limit = 100 } = options
      return (
        await toPromise(
          link.query({ type: 'storedSchedules', name, after: after ?? '', limit }),
          options,
        )
      ).map(decode)
    },
    async runSchedule(schedule, options) {
      check.name(schedule, 'name')
      const call$ = whenReady(link, (at, login) =>
        link.send({ type: 'runSchedule', name, schedule, at }, login),
      )
      return toPromise(call$, options)
    },
    async deleteSchedule(schedule, options = {}) {
      const { removeJobs = false } = options
      check.name(schedule, 'name')
      const call$ = whenReady(link, (_, login) =>
        link.send({ type: 'deleteSchedule', name, schedule, removeJobs }, login),
      )
      return toPromise(call$, options)
    },
  }
}

type Send<R> = (now: number, login: CallLogin | undefined) => Observable<R>

/** Waits for the rules, and for the time of the servers. All changes wait alike, so they keep their order. */
function whenReady<R>(link: Link, send: Send<R>, rule: Rule = 'storedSchedules'): Observable<R> {
  const { clock, scheduler, timeout: first } = link
  const login = link.login()
  const call$ = clock.checked().pipe(
    timeout({ first, scheduler, with: () => throwError(() => new Timeout(first, 'none')) }),
    concatMap(() => send(Math.floor(clock.now()), login)),
  )
  if (rule === 'storedSchedules') return link.withRules(call$, awaitedRules.get(link) ?? rule)
  return defer(() => {
    const earlier = awaitedRules.get(link) ?? rule
    const awaited = SINCE[earlier] > SINCE[rule] ? earlier : rule
    awaitedRules.set(link, awaited)
    return link
      .withRules(call$, awaited)
      .pipe(finalize(() => awaitedRules.get(link) === awaited && awaitedRules.delete(link)))
  })
}

/** While a change waits for the rule of one of its options, later changes must not overtake it. */
const awaitedRules = new WeakMap<Link, Rule>()

function decodeSchedule<T>(schedule: EncodedSchedule, now: number): StoredSchedule<T> {
  const { name, timing, job, last, dropped } = schedule
  // On a server, the timing belongs to the state.
  const when = typeof timing.when === 'string' ? timing.when : { ...timing.when }
  return {
    name,
    ...timing,
    when,
    ...job,
    value: decodeValue<T>(job.value),
    last,
    next: nextOf(schedule, now),
    ...(dropped && { dropped }),
  }
}

/** A server plans a schedule only a moment after a command has set it. */
function nextOf({ next, after, timing }: EncodedSchedule, now: number): number | undefined {
  if (next !== UNPLANNED) return next === NO_NEXT ? undefined : next
  if (beginsAtOnce(timing.when)) return beginningOf(timing, after ?? now)
  try {
    return timetableOf(timing).next(after ?? now)
  } catch {
    // This process lacks the time zone, and must still list the schedule.
    return undefined
  }
}
