import {
  concatMap,
  distinctUntilChanged,
  filter,
  from,
  map,
  of,
  takeUntil,
  takeWhile,
  type Observable,
} from 'rxjs'
import * as check from '../checks.ts'
import { JobFailed, JobNotFound } from '../errors.ts'
import type { EncodedJob, JobInfo, JobOptions, JobState, NewJob, QueueInfo } from '../protocol.ts'
import type { Job } from './attempt.ts'
import { toPromise, whenAborted, type AbortOptions, type Work } from './calls.ts'
import type { Producer } from './producer.ts'
import { firings, type Firing, type ScheduleOptions } from './schedule.ts'
import { Timetable } from './timetable.ts'
import { decodeValue, encodeValue } from './values.ts'
import { work, type AttemptResult, type QueueContext, type WorkOptions } from './worker.ts'

/** Jobs with values of type `T` and results of type `R`. */
export interface Queue<T, R = unknown> {
  /** Resolves with the id of the job once a majority of the servers has it on disk. */
  add(value: T, options?: JobOptions & AbortOptions): Promise<number>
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
    options?: ScheduleOptions & Omit<JobOptions, 'once'>,
  ): Observable<Firing>
  /**
   * Runs jobs, and emits the end of each attempt once it is committed. The last value of `handle` is the result, and an
   * error leads to a retry. Unsubscribing aborts the running jobs and gives them back. Cold.
   *
   * ```
   * add                             (abc)-------    a and b have the same key
   * handle                          ----|
   * work(handle, {concurrency: 3})  -----(ac)-b-
   * ```
   *
   * Completes when the signal aborts, the node stops, or the client is closed.
   */
  work(handle: (job: Job<T>) => Work<R>, options?: WorkOptions): Observable<AttemptResult<T, R>>
  /** Waits until the job is done. Rejects with `JobFailed` or `JobNotFound`. */
  result(id: number, options?: AbortOptions): Promise<R>
  /** Emits the job, then each change of its state or progress, until it is done or failed. Errors with `JobNotFound`. */
  watch(id: number): Observable<JobInfo<T, R>>
  get(id: number, options?: AbortOptions): Promise<JobInfo<T, R> | undefined>
  /** Lists the first jobs in a state: at most `limit` (default 100), and about 1 MiB. */
  jobs(
    state: JobState,
    options?: AbortOptions & { readonly limit?: number },
  ): Promise<JobInfo<T, R>[]>
  counts(options?: AbortOptions): Promise<QueueInfo>
  /** Puts a failed job at the end of the queue, with all its attempts. Resolves with false for any other job. */
  retry(id: number, options?: AbortOptions): Promise<boolean>
  /** Removes a job in any state, and aborts it if it runs. Resolves with false if there is none. */
  remove(id: number, options?: AbortOptions): Promise<boolean>
  /** No worker starts a job until `resume`. Running jobs go on. */
  pause(options?: AbortOptions): Promise<void>
  resume(options?: AbortOptions): Promise<void>
}

export function createQueue<T, R>(context: QueueContext, producer: Producer): Queue<T, R> {
  const { link, name } = context
  const add = (jobs: NewJob[], options?: AbortOptions): Promise<number[]> => {
    options?.signal?.throwIfAborted()
    const added = producer.add(name, jobs)
    return options?.signal === undefined ? added : toPromise(from(added), options)
  }
  return {
    add: async (value, options) => (await add([newJob(value, options)], options))[0]!,
    async addAll(jobs, options) {
      check.array(jobs, 'jobs')
      return add(
        jobs.map((job) => newJob(job.value, job)),
        options,
      )
    },
    repeat(schedule, expression, value, options = {}) {
      check.name(schedule, 'name')
      const job = newJob(value, options)
      const timetable = new Timetable(expression, options)
      return firings(link, `${name}:${schedule}`, timetable, {
        queue: name,
        jobOf: () => job,
      }).pipe(takeUntil(whenAborted(options.signal)))
    },
    work: (handle, options) => work(context, handle, options),
    async result(id, options) {
      const job = await toPromise(watchJob<T, R>(context, id).pipe(filter(isFinished)), options)
      if (job.state === 'done') return job.result as R
      throw new JobFailed(`job ${id} of the queue ${JSON.stringify(name)} failed: ${job.error}`)
    },
    watch: (id) => watchJob(context, id),
    async get(id, options) {
      const { job } = await toPromise(link.query({ type: 'job', name, id }), options)
      return job && decodeJob(job)
    },
    async jobs(state, { limit = 100, signal } = {}) {
      const jobs = await toPromise(link.query({ type: 'jobs', name, state, limit }), { signal })
      return jobs.map(decodeJob<T, R>)
    },
    counts: (options) => toPromise(link.query({ type: 'counts', name }), options),
    retry: (id, options) => toPromise(link.send({ type: 'retry', name, id }), options),
    remove: (id, options) => toPromise(link.send({ type: 'remove', name, id }), options),
    pause: (options) => toPromise(link.send({ type: 'pause', name, isPaused: true }), options),
    resume: (options) => toPromise(link.send({ type: 'pause', name, isPaused: false }), options),
  }
}

const JOB_OPTIONS = ['key', 'delay', 'once', 'priority', 'attempts', 'backoff'] as const

function newJob(value: unknown, options?: JobOptions): NewJob {
  const job: Record<string, unknown> & { value: Uint8Array } = { value: encodeValue(value) }
  if (options === undefined) return job
  check.object(options, 'options')
  for (const option of JOB_OPTIONS) if (options[option] !== undefined) job[option] = options[option]
  check.job(job, 'options')
  return job
}

const isFinished = ({ state }: JobInfo): boolean => state === 'done' || state === 'failed'

const decodeJob = <T, R>(job: EncodedJob): JobInfo<T, R> => ({
  ...job,
  value: decodeValue<T>(job.value),
  result: decodeValue<R>(job.result),
  progress: decodeValue(job.progress),
})

const watchJob = <T, R>({ link, name }: QueueContext, id: number): Observable<JobInfo<T, R>> =>
  link.changes({ type: 'job', name }, id).pipe(
    concatMap((change) =>
      change === null ? link.deliver({ type: 'observe', name, id }) : of(change),
    ),
    distinctUntilChanged((emitted, next) => next.version <= emitted.version),
    map(({ job }) => {
      if (job === undefined) throw new JobNotFound(name, id)
      return decodeJob<T, R>(job)
    }),
    takeWhile((job) => !isFinished(job), true),
    link.untilStopped(),
  )
