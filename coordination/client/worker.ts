import { from, NEVER, Observable, takeUntil, type ObservableInput, type Subscriber } from 'rxjs'
import * as check from '../checks.ts'
import type { Rate, Report, ReportedState, ResultOf } from '../protocol.ts'
import { Attempt, type AttemptOwner, type Job } from './attempt.ts'
import { whenAborted, type AbortOptions, type Work } from './calls.ts'
import type { Link } from './link.ts'
import type { Session } from './session.ts'
import { BATCH_BYTES } from './values.ts'

export interface WorkOptions extends AbortOptions {
  /** Jobs that this worker runs at a time, 1 to 10,000. Default: 1. */
  readonly concurrency?: number
  /** How many jobs all workers with this option start together. Default: no limit. */
  readonly limit?: Rate
  /** Milliseconds after which an attempt is aborted and counts as an error. Default: no limit. */
  readonly timeout?: number
  /** When this emits, the worker takes no more jobs, finishes those that run, and completes. Default: never. */
  readonly until$?: ObservableInput<unknown>
  /** How many done jobs the queue keeps, with their results. Default: 10,000. */
  readonly keep?: number
  /** Milliseconds for which the queue remembers the `once` of a done job. Default: a day. */
  readonly onceFor?: number
}

/** The committed end of an attempt. A `delayed` job will run again. */
export interface AttemptResult<T, R> {
  readonly id: number
  readonly fence: number
  readonly value: T
  readonly state: ReportedState
  readonly result: R | undefined
  readonly error: unknown
}

export interface QueueContext {
  readonly link: Link
  readonly session: Session
  readonly name: string
}

const checkOptions = check.fields({
  concurrency: check.optional(check.whole(1, 10_000)),
  limit: check.optional(check.rate),
  timeout: check.optional(check.timerDuration(1)),
  keep: check.optional(check.count),
  onceFor: check.optional(check.duration(0)),
})

export function work<T, R>(
  context: QueueContext,
  handle: (job: Job<T>) => Work<R>,
  options: WorkOptions = {},
): Observable<AttemptResult<T, R>> {
  check.callable(handle, 'work')
  checkOptions(options, 'options')
  return new Observable<AttemptResult<T, R>>((subscriber) =>
    new Worker(context, handle, options, subscriber).open(),
  ).pipe(context.link.untilStopped(), takeUntil(whenAborted(options.signal)))
}

type Ended<T, R> = readonly [Attempt<T, R>, Report]

/** Has one command in flight, which reports all attempts that have ended and fills their places. */
class Worker<T, R> implements AttemptOwner<T, R> {
  readonly link: Link
  readonly name: string
  readonly timeout: number | undefined
  readonly #session: Session
  readonly #running = new Set<Attempt<T, R>>()
  readonly #ended: Ended<T, R>[] = []
  #mayHaveJobs = false
  #isDraining = false
  /** A command is in flight, or is about to be. */
  #isBusy = false

  constructor(
    { link, session, name }: QueueContext,
    readonly handle: (job: Job<T>) => Work<R>,
    private readonly options: WorkOptions,
    private readonly subscriber: Subscriber<AttemptResult<T, R>>,
  ) {
    this.link = link
    this.name = name
    this.timeout = options.timeout
    this.#session = session
  }

  open(): void {
    const { subscriber, link, name } = this
    const error = (error: unknown): void => subscriber.error(error)
    const wake = (): void => {
      this.#mayHaveJobs = true
      this.#requestCommand()
    }
    const drain = (): void => {
      this.#isDraining = true
      this.#requestCommand()
    }
    subscriber.add(() => this.#close())
    subscriber.add(from(this.options.until$ ?? NEVER).subscribe({ next: drain, error }))
    subscriber.add(
      link
        .changes({ type: 'queue', name })
        .subscribe({ next: wake, error, complete: () => subscriber.complete() }),
    )
  }

  onEnd(attempt: Attempt<T, R>, report?: Report): void {
    this.#running.delete(attempt)
    if (report !== undefined) this.#ended.push([attempt, report])
    this.#requestCommand()
  }

  /** Attempts that have ended are still reported. */
  #close(): void {
    this.#isDraining = true
    const running = [...this.#running]
    for (const attempt of running) attempt.lose()
    this.#session.release(running.map(({ fence }) => fence))
  }

  #requestCommand(): void {
    if (this.#isBusy) return
    this.#isBusy = true
    this.link.atEndOfTurn(() => this.#send())
  }

  #send(): void {
    const { link, name } = this
    const { concurrency = 1, keep = 10_000, onceFor = 86_400_000, limit } = this.options
    const ended = this.#nextReports()
    const take = this.#isDraining ? 0 : concurrency - this.#running.size - this.#ended.length
    if (ended.length === 0 && !(take > 0 && this.#mayHaveJobs)) {
      this.#isBusy = false
      if (this.#isDraining && this.#running.size === 0) this.subscriber.complete()
      return
    }
    this.#mayHaveJobs = false
    const sentAt = link.scheduler.now()
    const session = this.#session.info()
    const reports = ended.map(([, report]) => report)
    link.deliver({ type: 'work', name, session, reports, take, keep, onceFor, limit }).subscribe({
      next: (result) => this.#onResult(result, ended, sentAt),
      error: (error: unknown) => {
        this.subscriber.error(error)
        this.#session.release([...ended, ...this.#ended].map(([{ fence }]) => fence))
      },
    })
  }

  #nextReports(): Ended<T, R>[] {
    let bytes = 0
    const last = this.#ended.findIndex(
      ([, { result, error = '' }]) =>
        (bytes += 64 + (result?.length ?? 0) + 3 * error.length) > BATCH_BYTES,
    )
    return this.#ended.splice(0, last < 0 ? Infinity : last + 1)
  }

  #onResult(
    { states, jobs, hasMore }: ResultOf<'work'>,
    ended: Ended<T, R>[],
    sentAt: number,
  ): void {
    this.#mayHaveJobs ||= hasMore
    ended.forEach(([{ id, fence, value, result, error }], i) => {
      const state = states[i]
      if (state !== undefined)
        this.subscriber.next({ id, fence, value: value as T, state, result, error })
    })
    const unwanted: number[] = []
    for (const job of jobs) {
      const attempt = new Attempt(this, job)
      if (this.subscriber.closed) unwanted.push(attempt.fence)
      else {
        this.#running.add(attempt)
        this.#session.track(attempt.fence, true, sentAt, attempt)
      }
    }
    this.#session.release(unwanted)
    // Forget these last, so that the session of a busy worker keeps its timer.
    for (const [{ fence }] of ended) this.#session.forget(fence)
    this.#isBusy = false
    this.#requestCommand()
  }
}
