import {
  concat,
  defer,
  EMPTY,
  endWith,
  ignoreElements,
  mergeMap,
  of,
  repeat,
  takeUntil,
  takeWhile,
  tap,
  timer,
  type Observable,
} from 'rxjs'
import * as check from '../checks.ts'
import type { JobOptions, NewJob, ResultOf } from '../protocol.ts'
import type { Job } from './attempt.ts'
import { whenAborted, type AbortOptions, type Work } from './calls.ts'
import type { Link } from './link.ts'
import { Timetable, type TimetableOptions } from './timetable.ts'
import { encodeValue } from './values.ts'
import { work, type AttemptResult, type QueueContext, type WorkOptions } from './worker.ts'

/** Milliseconds between two looks at the wall clock, which may jump. */
const MAX_SLEEP = 1000

export interface ScheduleOptions extends TimetableOptions, AbortOptions {}

export interface Firing {
  /** The time that the expression names. It identifies the firing. */
  readonly due: Date
  /** Greater than that of every earlier firing. */
  readonly fence: number
}

export type RunOptions = Pick<JobOptions, 'attempts' | 'backoff'> &
  Pick<WorkOptions, 'timeout' | 'until$' | 'keep' | 'signal'>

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
   * Runs each firing as a job of the queue `NAME:firings`, one at a time. If its process dies or the work throws, the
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
    { attempts, backoff, ...workOptions }: RunOptions = {},
  ): Observable<AttemptResult<Date, R>> {
    const queue = `${name}:firings`
    const jobOf = (due: Date): NewJob => ({ value: encodeValue(due), key: name, attempts, backoff })
    check.callable(handle, 'work')
    check.job(jobOf(new Date(0)), 'options')
    const added$ = firings(link, name, timetable, { queue, jobOf }).pipe(ignoreElements())
    const runJob = (job: Job<Date>) => handle({ ...job, due: job.value })
    return work({ ...context, name: queue }, runJob, { keep: 100, ...workOptions }).pipe(
      // Never emits: this adds the jobs for as long as the worker runs.
      takeUntil(added$),
      takeUntil(whenAborted(options.signal)),
    )
  }
  return Object.assign(
    firings(link, name, timetable).pipe(takeUntil(whenAborted(options.signal))),
    { run },
  )
}

/** Adds a job with each firing, in the same command. */
interface FiringJobs {
  readonly queue: string
  readonly jobOf: (due: Date) => NewJob
}

/** Every subscriber proposes each firing when it is due, so the death of one delays nothing. */
export function firings(
  link: Link,
  name: string,
  timetable: Timetable,
  jobs?: FiringJobs,
): Observable<Firing> {
  const { expression, timeZone } = timetable
  const fieldsAt = (time: number) => ({ name, expression, timeZone, next: timetable.next(time) })
  // Only the end of a watch shows that a client was closed between two firings.
  const closed$ = link.changes({ type: 'leader', name }).pipe(ignoreElements(), endWith(true))
  return defer(() => {
    let after = Math.floor(link.wallClock())
    let next: number | undefined
    const advance = (result: ResultOf<'fire'>): void => {
      after = result.after
      next = timetable.next(after)
    }
    const fire = (due: number): Observable<Firing> => {
      const add = jobs && { queue: jobs.queue, job: jobs.jobOf(new Date(due)) }
      return link.deliver({ type: 'fire', ...fieldsAt(due), due, add }).pipe(
        tap(advance),
        mergeMap(({ fence }) => (fence === undefined ? EMPTY : of({ due: new Date(due), fence }))),
      )
    }
    const step$ = defer(() => {
      const now = link.wallClock()
      if (next !== undefined && next <= now) next = timetable.nextWanted(after, now)
      if (next === undefined) return of(undefined)
      if (next <= now) return fire(next)
      return timer(Math.min(next - now, MAX_SLEEP), link.scheduler).pipe(ignoreElements())
    })
    return concat(
      link
        .deliver({ type: 'schedule', ...fieldsAt(after), after })
        .pipe(tap(advance), ignoreElements()),
      step$.pipe(
        repeat(),
        takeWhile((firing) => firing !== undefined),
      ),
    )
  }).pipe(link.untilStopped(), takeUntil(closed$))
}
