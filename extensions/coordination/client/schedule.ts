import {
  concat,
  defer,
  EMPTY,
  endWith,
  filter,
  finalize,
  merge,
  switchMap,
  ignoreElements,
  mergeMap,
  NEVER,
  of,
  raceWith,
  repeat,
  takeUntil,
  takeWhile,
  tap,
  timer,
  type Observable,
} from 'rxjs'
import * as check from '../checks.ts'
import { newJob } from '../newJob.ts'
import {
  CHALLENGE_TIMEOUT,
  MAX_SKEW,
  queueOfRuns,
  type Command,
  type JobOptions,
  type NewJob,
  type ResultOf,
} from '../protocol.ts'
import { FIRINGS_KEEP } from '../retention.ts'
import type { Job } from './attempt.ts'
import { untilAborted, type AbortOptions, type Work } from './calls.ts'
import { Lateness } from './lateness.ts'
import type { Link } from './link.ts'
import { Timetable, type TimetableOptions } from './timetable.ts'
import { work } from './work.ts'
import type { AttemptResult, QueueContext, WorkOptions } from './workTypes.ts'

/** Runs of one schedule in one process, with `overlap: 'allow'`. */
const MAX_OVERLAP = 100

/** Milliseconds between two looks at a schedule whose times are used up. */
const USED_UP_PAUSE = 10_000

export interface ScheduleOptions extends TimetableOptions, AbortOptions {}

export interface Firing {
  /** The time that the expression names. It identifies the firing. */
  readonly due: Date
  /** Greater than that of every earlier firing. */
  readonly fence: number
}

/** Options of `schedule(…).run`. */
export type RunOptions = Pick<JobOptions, 'attempts' | 'backoff' | 'jitter' | 'maxLosses'> &
  Omit<WorkOptions, 'concurrency' | 'limit' | 'onceFor'> & {
    /** What a firing does while an earlier one is unfinished: wait in line, nothing, or run beside it. Default: `wait`. */
    readonly overlap?: 'wait' | 'skip' | 'allow'
  }

/**
 * Emits each firing to one of its subscribers in the cluster, and never again. Cold.
 *
 * ```
 * times          --1--2--3--4--
 * a: schedule    --1--2-!
 * b: schedule    --------3--4--
 * ```
 */
export type Schedule = Observable<Firing> & {
  /**
   * Runs each firing as a job of the queue `NAME:firings`. If its process dies or the work throws, the
   * firing runs again. Emits like `queue.work`. Cold.
   */
  run<R>(
    work: (firing: Firing & Job<Date>) => Work<R>,
    options?: RunOptions,
  ): Observable<AttemptResult<Date, R>>
}

export function createSchedule(
  context: QueueContext,
  expression: string,
  options: ScheduleOptions,
): Schedule {
  const { link, name } = context
  const timetable = new Timetable(expression, options)
  function run<R>(
    handle: (firing: Firing & Job<Date>) => Work<R>,
    runOptions: RunOptions = {},
  ): Observable<AttemptResult<Date, R>> {
    const { attempts, backoff, jitter, maxLosses, overlap = 'wait', ...workOptions } = runOptions
    check.oneOf('wait', 'skip', 'allow')(overlap, 'overlap')
    const [key, concurrency] = overlap === 'allow' ? [undefined, MAX_OVERLAP] : [name, 1]
    const job = { key, attempts, backoff, jitter, maxLosses }
    const queue = queueOfRuns(name)
    const jobOf = (due: Date): NewJob => newJob(link, due, job)
    check.callable(handle, 'work')
    // Throws for a bad option.
    jobOf(new Date(0))
    const added$ = firings(link, name, timetable, {
      queue,
      jobOf,
      unlessBusy: overlap === 'skip',
    }).pipe(ignoreElements())
    const runJob = (job: Job<Date>) => handle({ ...job, due: job.value })
    const runs$ = work({ ...context, name: queue, defaultKeep: FIRINGS_KEEP }, runJob, {
      concurrency,
      ...workOptions,
    }).pipe(
      // Never emits: this adds the jobs for as long as the worker runs.
      takeUntil(added$),
    )
    return runs$.pipe(untilAborted(options.signal))
  }
  const firings$ = firings(link, name, timetable).pipe(untilAborted(options.signal))
  return Object.assign(firings$, { run })
}

/** Adds a job with each firing, in the same command. */
interface FiringJobs {
  readonly queue: string
  readonly unlessBusy?: boolean
  /** Whether a job that was added runs however late. */
  readonly keepsAll?: boolean
  readonly jobOf: (due: Date) => NewJob
}

/** Every subscriber proposes each firing when it is due, so the death of one delays nothing. */
export function firings(
  link: Link,
  name: string,
  timetable: Timetable,
  jobs?: FiringJobs,
): Observable<Firing> {
  const { clock } = link
  const { register, fire } = commandsOf(link, name, timetable, jobs)
  const defended$ = link.presence.requests$.pipe(
    filter((request) => request === name),
    switchMap(() => register({ isDefence: true })),
    ignoreElements(),
  )
  return defer(() => {
    let isStopping = false
    const stopTask = link.onStop(() => (isStopping = true))
    let after = 0
    let next: number | undefined
    let isBehind = false
    const lateness = new Lateness(link, timetable, jobs?.unlessBusy)
    const advance = (result: ResultOf<'fire'>): void => {
      after = result.after
      isBehind = result.isBehind === true
      next = timetable.next(after)
    }
    const take = (due: number): Observable<Firing> =>
      fire(lateness, due, {
        ...(isBehind && { isBehind }),
        ...skippedBetween(timetable, after, due),
      }).pipe(
        tap(advance),
        mergeMap(({ fence }) => (fence === undefined ? EMPTY : of({ due: new Date(due), fence }))),
      )
    let reportedAfter: number | undefined
    const wait = (now: number): Observable<unknown> => {
      if (reportedAfter !== after) link.warn('schedule-ahead', usedUp(name, after, now))
      reportedAfter = after
      return timer(USED_UP_PAUSE, link.scheduler)
    }
    // Nobody knows which clock was right. So this one gets the times that have not fired.
    const lookBack = (): Observable<never> =>
      register({ isDefence: true, isBehind: true }).pipe(
        tap(advance),
        mergeMap(() => (after > clock.now() + MAX_SKEW ? wait(clock.now()) : EMPTY)),
        ignoreElements(),
      )
    const step = (): Observable<Firing | undefined> => {
      // A stopping node leaves the next firings to others, because each is emitted only once.
      if (isStopping) return NEVER
      const now = clock.now()
      if (after > now + MAX_SKEW) return lookBack()
      next = lateness.wantedFrom(next, now)
      if (next === undefined) return of(undefined)
      return next <= now ? take(next) : link.alarm(next + clock.error)
    }
    const steps$ = concat(
      register({ isDefence: false }).pipe(tap(advance), ignoreElements()),
      clock.checked().pipe(mergeMap(step), repeat()),
    )
    return merge(defended$, steps$).pipe(
      takeWhile((firing) => firing !== undefined),
      finalize(() => stopTask.unsubscribe()),
    )
  }).pipe(link.untilStopped(), takeUntil(whenClosed(link, name)))
}

function skippedBetween(timetable: Timetable, after: number, due: number) {
  const count = timetable.count(timetable.next(after) ?? due, due)
  return count > 0 && { skipped: { after, count } }
}

const usedUp = (name: string, after: number, now: number): string =>
  `the schedule ${name} cannot fire before ${new Date(after).toISOString()}, because a wall clock has used up the times until then. ` +
  `This host shows ${new Date(now).toISOString()}. Correct the wrong clock, then call unschedule(${JSON.stringify(name)}): the schedule begins again`

function commandsOf(link: Link, name: string, timetable: Timetable, jobs: FiringJobs | undefined) {
  const { expression, timeZone, missed, missedAfter } = timetable
  const { process } = link.presence
  const fieldsAt = (time: number) => ({
    name,
    expression,
    timeZone,
    process,
    next: timetable.next(time),
  })
  const register = (flags: Pick<Command<'schedule'>, 'isDefence' | 'isBehind'>) =>
    link.clock.checked().pipe(
      mergeMap((waited) => {
        const after = Math.max(0, link.clock.now() - waited)
        return link.deliver({ type: 'schedule', ...fieldsAt(after), after, ...flags })
      }),
    )
  const fire = (
    lateness: Lateness,
    due: number,
    flags: Pick<Command<'fire'>, 'hasWaited' | 'isBehind' | 'skipped'>,
  ): Observable<ResultOf<'fire'>> => {
    const add = jobs && { queue: jobs.queue, job: jobs.jobOf(new Date(due)) }
    const firing = {
      due,
      add,
      hasWaited: false,
      ...flags,
      unlessBusy: jobs?.unlessBusy === true,
      timing: { missed: jobs?.keepsAll === true ? 'all' : missed, missedAfter },
      at: link.clock.now(),
    }
    const again$ = timer(CHALLENGE_TIMEOUT, link.scheduler).pipe(
      mergeMap(() => fire(lateness, due, { hasWaited: true })),
    )
    return link.deliver({ type: 'fire', ...fieldsAt(due), ...firing }).pipe(
      tap(() => lateness.onAnswer()),
      raceWith(lateness.whenMissed(due)),
      mergeMap((result) => {
        // This waits until the cluster is back, and says which times are left.
        if (result === undefined) return register({ isDefence: true })
        return result.isChallenging === true ? again$ : of(result)
      }),
    )
  }
  return { register, fire }
}

/** Only the end of a watch shows that a client was closed between two firings. */
const whenClosed = (link: Link, name: string): Observable<unknown> =>
  link.presence.state$.pipe(
    switchMap((state) => {
      if (state !== 'refused') return state === 'closed' ? of(true) : EMPTY
      return link.changes({ type: 'leader', name }).pipe(ignoreElements(), endWith(true))
    }),
  )
