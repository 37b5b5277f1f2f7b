import {
  concatMap,
  defer,
  distinctUntilChanged,
  exhaustMap,
  ignoreElements,
  merge,
  mergeMap,
  timer,
  filter,
  from,
  map,
  of,
  scan,
  takeUntil,
  takeWhile,
  type Observable,
} from 'rxjs'
import { askInSteps } from 'rxraft/internal'
import * as check from '../checks.ts'
import { JobFailed, JobNotFound, ResultNotStored } from '../errors.ts'
import { newJob } from '../newJob.ts'
import {
  LISTEN_PERIOD,
  type EncodedJob,
  type Failure,
  type JobChange,
  type JobInfo,
  type JobOptions,
  type JobsQuery,
  type JobState,
  type NewJob,
  type QueueEvent,
  type QueueInfo,
} from '../protocol.ts'
import type { Job } from './attempt.ts'
import { toPromise, untilAborted, type AbortOptions, type Work } from './calls.ts'
import { checkNames } from './options.ts'
import type { Producer } from './producer.ts'
import { firings, type Firing, type ScheduleOptions } from './schedule.ts'
import { createStoredSchedules, type StoredSchedules } from './storedSchedules.ts'
import { Timetable } from './timetable.ts'
import { decodeValue } from './values.ts'
import { work } from './work.ts'
import type { AttemptResult, QueueContext, WorkOptions } from './workTypes.ts'

/** Options of `queue.add`. */
export interface AddOptions extends JobOptions, AbortOptions {
  /** Called before `add` resolves, if `once` has swallowed the job. Gets the id of the earlier one. Default: none. */
  readonly onDuplicate?: ((id: number) => void) | undefined
}

/** Names a job by its id, or by its `once` for as long as the queue remembers that. */
export type JobName = number | { readonly once: string }

/** Jobs with values of type `T` and results of type `R`. The id of a job may also be a string of digits, as from a URL. */
export interface Queue<T, R = unknown> extends StoredSchedules<T> {
  /** Resolves with the id of the job once a majority of the servers has it on disk. */
  add(value: T, options?: AddOptions): Promise<number>
  /** Like `add` with `once`, and tells whether the job is new. Before the first result of a process, a later `add` may overtake it. */
  addOnce(
    value: T,
    options: JobOptions & AbortOptions & { readonly once: string },
  ): Promise<{ readonly id: number; readonly isNew: boolean }>
  /** Adds all jobs or none. Together they must fit into one command. */
  addAll(
    jobs: readonly (JobOptions & { readonly value: T })[],
    options?: AbortOptions,
  ): Promise<number[]>
  /** Adds a job at each firing of the schedule `QUEUE:NAME`, once in the cluster, while any process subscribes. */
  repeat(
    name: string,
    expression: string,
    value: T,
    options?: ScheduleOptions & Omit<JobOptions, 'once' | 'onceUntil' | 'replace' | 'runAt'>,
  ): Observable<Firing>
  /**
   * Runs jobs, and emits the end of each attempt once it is committed. The last value of `handle` is the result, and an
   * error leads to a retry. Unsubscribing aborts the running jobs and gives them back. Cold.
   *
   * With the URL of a module, its default export handles the jobs in worker threads. This needs the package `tinypool`.
   *
   * ```
   * add                             (abc)-------    a and b have the same key
   * handle                          ----|
   * work(handle, {concurrency: 3})  -----(ac)-b-
   * ```
   *
   * Completes when the signal aborts, the node stops, or the client is closed.
   */
  work(
    handle: ((job: Job<T>) => Work<R>) | URL,
    options?: WorkOptions,
  ): Observable<AttemptResult<T, R>>
  /** Waits until the job is done. Rejects with `JobFailed`, `JobNotFound` or `ResultNotStored`. */
  result(id: number | string, options?: AbortOptions): Promise<R>
  /** Emits the job, then each change of its state or progress, until it is done or failed. Errors with `JobNotFound`. */
  watch(id: number | string): Observable<JobInfo<T, R>>
  /** Emits each change of a job's state, from a moment after subscribing on. A lost connection loses events. Cold. */
  readonly events$: Observable<QueueEvent>
  get(job: JobName | string, options?: AbortOptions): Promise<JobInfo<T, R> | undefined>
  /**
   * Lists the jobs in a state: at most `limit` (default 100), and about 1 MiB. The list begins behind the job whose
   * `cursor` is `after`, even if that job has left. `offset` leaves out that many jobs, and takes time to count them.
   */
  jobs(
    state: JobState,
    options?: AbortOptions & {
      readonly limit?: number
      readonly offset?: number
      readonly after?: string | undefined
    },
  ): Promise<JobInfo<T, R>[]>
  /** The jobs in each state, the age of the oldest, and totals for metrics. */
  counts(options?: AbortOptions): Promise<QueueInfo>
  /** Puts a failed job at the end of the queue, with all its attempts. Resolves with false for any other job. */
  retry(id: number | string, options?: AbortOptions): Promise<boolean>
  /** Removes a job in any state, and aborts it if it runs. By `once`, it also forgets that text. Resolves with false if there is none. */
  remove(job: JobName | string, options?: AbortOptions): Promise<boolean>
  /** Retries all jobs that have failed so far, and resolves with their number. */
  retryAll(options?: AbortOptions): Promise<number>
  /** Removes all jobs that are in a state, and resolves with their number. */
  removeAll(state: JobState, options?: AbortOptions): Promise<number>
  /** Removes all jobs, schedules, counts, `once` texts and `maxRunning`, and resolves with the number of jobs. No id is used again. */
  delete(options?: AbortOptions): Promise<number>
  /** No worker starts a job until `resume`. Running jobs go on. */
  pause(options?: AbortOptions): Promise<void>
  resume(options?: AbortOptions): Promise<void>
  /** No job starts while this many run in the whole cluster. A lower limit aborts nothing, and `Infinity` removes it. */
  setMaxRunning(maxRunning: number, options?: AbortOptions): Promise<void>
}

type Adding<T> = Pick<Queue<T>, 'add' | 'addOnce' | 'addAll' | 'repeat'>

function createAdding<T>(context: QueueContext, producer: Producer): Adding<T> {
  const { link, name, tracer } = context
  const add = (jobs: NewJob[], options?: AbortOptions): Promise<number[]> => {
    options?.signal?.throwIfAborted()
    const added =
      tracer === undefined
        ? producer.add(name, jobs)
        : tracer.add(name, jobs.length, (trace) =>
            producer.add(name, trace === undefined ? jobs : jobs.map((job) => ({ trace, ...job }))),
          )
    return options?.signal === undefined ? added : toPromise(from(added), options)
  }
  const addOnce: Adding<T>['addOnce'] = async (value, options) => {
    check.name(options?.once, 'once')
    const job = newJob(link, value, options)
    if (!link.allows('addOnce')) await toPromise(link.afterUpgrade(of(true), 'addOnce'), options)
    const id = (await add([job], options))[0]!
    return { id: Math.abs(id), isNew: id > 0 }
  }
  return {
    async add(value, options) {
      // The id of a duplicate is negative.
      if (options?.onDuplicate === undefined || options.once === undefined)
        return Math.abs((await add([newJob(link, value, options)], options))[0]!)
      const { onDuplicate, once, ...rest } = options
      check.callable(onDuplicate, 'onDuplicate')
      const { id, isNew } = await addOnce(value, { ...rest, once })
      if (!isNew) onDuplicate(id)
      return id
    },
    addOnce,
    async addAll(jobs, options) {
      check.array(jobs, 'jobs')
      for (const job of jobs) checkNames('a job of addAll', job)
      const added = jobs.map((job) => newJob(link, job.value, job))
      return (await add(added, options)).map(Math.abs)
    },
    repeat(schedule, expression, value, options = {}) {
      check.name(schedule, 'name')
      const job = newJob(link, value, { ...options, runAt: undefined })
      const timetable = new Timetable(expression, options)
      // Released programs rely on a job for each firing, also if their workers run only at night.
      const jobs = { queue: name, jobOf: () => job, keepsAll: options.missed === undefined }
      const fullName = `${name}:${schedule}`
      return firings(link, fullName, timetable, jobs).pipe(untilAborted(options.signal))
    },
  }
}

export function createQueue<T, R>(context: QueueContext, producer: Producer): Queue<T, R> {
  const { link, name } = context
  return {
    ...createAdding(context, producer),
    ...createStoredSchedules(context),
    work: (handle, options) => work(context, handle, options),
    events$: defer(() => eventsOf(context)),
    async result(id, options) {
      const job = await toPromise(
        watchJob<T, R>(context, parseId(id)).pipe(link.untilStopped(), filter(isFinished)),
        options,
      )
      if (job.state === 'done') {
        if (job.error !== undefined) throw new ResultNotStored(name, job.id, job.error)
        return job.result as R
      }
      const message = `job ${id} of the queue ${JSON.stringify(name)} failed: ${job.error}`
      throw new JobFailed(message, job.failure && { cause: job.failure })
    },
    watch: (id) => watchJob<T, R>(context, parseId(id)).pipe(link.asView()),
    async get(given, options) {
      const id = parseId(given)
      const found$ = isByOnce(id)
        ? link.query({ type: 'jobByOnce', name, once: id.once })
        : link.query({ type: 'job', name, id })
      const { job } = await toPromise(found$, options)
      return job && decodeJob(job)
    },
    async jobs(state, options = {}) {
      const { limit = 100, offset = 0, after } = options
      const type = offset === 0 ? 'jobs' : 'laterJobs'
      const page = { name, state, limit, offset }
      const query: JobsQuery =
        after === undefined ? { type, ...page } : { type: 'jobsAfter', ...page, after }
      const ask = (step: JobsQuery) => link.query<JobsQuery['type']>(step)
      const jobs = await toPromise(askInSteps(query, ask, link.scheduler), options)
      return jobs.map(decodeJob<T, R>)
    },
    counts: (options) => toPromise(link.query({ type: 'counts', name }), options),
    retry: (id, options) =>
      toPromise(link.send({ type: 'retry', name, id: parseId(id), at: link.wallClock() }), options),
    remove: (id, options) => toPromise(removeJob(context, parseId(id)), options),
    retryAll: (options) =>
      toPromise(link.sendAll({ type: 'retryAll', name, at: link.wallClock() }), options),
    removeAll: (state, options) =>
      toPromise(link.sendAll({ type: 'removeAll', name, state }), options),
    delete: (options) => toPromise(link.sendAll({ type: 'deleteQueue', name }), options),
    pause: (options) => toPromise(pause(context, true), options),
    resume: (options) => toPromise(pause(context, false), options),
    setMaxRunning: async (max, options) => toPromise(setMaxRunning(context, max), options),
  }
}

const pause = ({ link, name }: QueueContext, isPaused: boolean): Observable<undefined> =>
  link.send({ type: 'pause', name, isPaused, at: Math.floor(link.clock.now()) })

function setMaxRunning({ link, name }: QueueContext, maxRunning: number): Observable<undefined> {
  const command = { type: 'setMaxRunning', name, maxRunning } as const
  check.checkCommand(command)
  return link.withRules(link.send(command), 'maxRunning')
}

/** Any other string stays as it is, so that the check of the command quotes it. */
function parseId<Name extends JobName = number>(id: Name | string): Name | number {
  const isId = typeof id === 'string' && /^\d+$/.test(id) && Number.isSafeInteger(Number(id))
  return isId ? Number(id) : (id as Name)
}

export const isByOnce = (job: JobName): job is Exclude<JobName, number> =>
  typeof job === 'object' && job !== null

const removeJob = ({ link, name }: QueueContext, id: JobName): Observable<boolean> =>
  isByOnce(id)
    ? link.afterUpgrade(link.send({ type: 'removeByOnce', name, once: id.once }), 'jobsByOnce')
    : link.send({ type: 'remove', name, id })

function eventsOf({ link, name }: QueueContext): Observable<QueueEvent> {
  const changes$ = link.changes({ type: 'events', name })
  const events$ = changes$.pipe(mergeMap((events) => events ?? []))
  // After a gap, the cluster may be a restored one that knows nothing of this listener.
  const gaps$ = changes$.pipe(filter((events) => events === null))
  const listening$ = merge(gaps$, timer(LISTEN_PERIOD / 4, LISTEN_PERIOD / 4, link.scheduler)).pipe(
    exhaustMap(() => link.deliver({ type: 'listen', name })),
    ignoreElements(),
  )
  return link
    .afterUpgrade(merge(events$, listening$), 'queueEvents')
    .pipe(link.retryTransient(), link.asView(), takeUntil(link.closed$))
}

const isFinished = ({ state }: JobInfo): boolean => state === 'done' || state === 'failed'

const decodeJob = <T, R>({ encodedFailure, ...job }: EncodedJob): JobInfo<T, R> => ({
  ...job,
  ...(encodedFailure && { failure: decodeValue<Failure>(encodedFailure) }),
  value: decodeValue<T>(job.value),
  result: decodeValue<R>(job.result),
  progress: decodeValue(job.progress),
})

interface SeenJob {
  readonly version: number
  readonly job: EncodedJob
}

const watchJob = <T, R>({ link, name }: QueueContext, id: number): Observable<JobInfo<T, R>> =>
  link.changes({ type: 'job', name }, id).pipe(
    concatMap((change) =>
      change === null ? link.deliver({ type: 'observe', name, id }) : of(change),
    ),
    scan<JobChange, SeenJob, undefined>((last, { version, job }) => {
      // A cluster that began anew gives the same ids to other jobs.
      if (job === undefined || job.addedAt !== (last?.job ?? job).addedAt)
        throw new JobNotFound(name, id)
      return { version, job }
    }, undefined),
    distinctUntilChanged((emitted, next) => next.version <= emitted.version),
    map(({ job }) => decodeJob<T, R>(job)),
    takeWhile((job) => !isFinished(job), true),
  )
