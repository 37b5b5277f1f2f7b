import {
  mergeMap,
  Observable,
  timer,
  type Observer,
  type SchedulerLike,
  type Subscriber,
} from 'rxjs'
import type { Millis } from '../protocol/types.ts'
import { captureContext } from '../support/asyncContext.ts'
import type { Copy } from './copies.ts'
import { Delivery } from './delivery.ts'
import type { Hold } from './hold.ts'
import { Throttle } from './throttle.ts'

/** The rest of an endless loop of failures. */
const REST_MS = 50

/** After so many failures in a row, each further subscription to one call begins with a pause. */
const UNPACED_FAILURES = 100

/** How one member ends. */
export interface Ending {
  /** A call has an answer. All else ends with its node. */
  readonly isCall: boolean
  /** Hot streams keep one order among them, so none of their values waits. */
  readonly isHot: boolean
  /** The pause between the attempts of a call that keeps failing. */
  readonly pause?: Millis | undefined
  readonly hasRole?: boolean | undefined
  readonly copier?: () => Copy | undefined
}

const resolved = Promise.resolve()

/** Decides how and when the Observables and promises of one node or client end. It never delays a beginning, so commands keep their order. */
export class Endings {
  protected hasPromised = false
  protected readonly failures: Throttle
  /** A node without disk and peers answers within microtasks, so a loop of successes can starve the event loop too. */
  protected readonly answers: Throttle
  #isCounted = false
  /** Grows with each microtask that follows a call. */
  #microtask = 0

  constructor(
    protected readonly scheduler: SchedulerLike,
    protected readonly failure: () => ErrorOptions | undefined = () => undefined,
    private readonly hold?: Hold,
  ) {
    this.failures = new Throttle(scheduler, REST_MS)
    this.answers = new Throttle(scheduler)
  }

  observable<T>(source$: Observable<T>, ending: Ending): Observable<T> {
    const { pause } = ending
    const failures = { count: 0 }
    return new Observable((subscriber) => {
      const isPaced = pause !== undefined && failures.count >= UNPACED_FAILURES
      const attempt$ = isPaced
        ? timer(pause, this.scheduler).pipe(mergeMap(() => source$))
        : source$
      this.#subscribe(attempt$, subscriber, ending, failures)
    })
  }

  /** With `call`, the result passes the hold. */
  promise<T>(
    promise: Promise<T>,
    isCall: boolean,
    copy?: Copy,
    call?: { options: unknown },
  ): Promise<T> {
    const [own, fail] = [copy as (value: T) => T, isCall ? this.#failCall : this.#failStream]
    const held = call && this.hold?.promise(promise, own, fail, call.options)
    return this.throttled(held ?? promise.then(own, fail))
  }

  /** Takes a promise whose errors have passed `rejection`. */
  throttled<T>(promise: Promise<T>): Promise<T> {
    this.hasPromised = true
    this.#countCall()
    if (!this.answers.isFull) return promise
    const nextTurn = new Promise<void>((resolve) => this.answers.pass(resolve))
    return promise.finally(() => nextTurn)
  }

  /** Returns the error with which the promise of a call rejects. */
  rejection(error: unknown): unknown {
    return error
  }

  /** Returns the error that the application gets. */
  protected errorOf(error: unknown, _isCall: boolean): unknown {
    return error
  }

  readonly #failCall = (error: unknown): never => {
    throw this.rejection(error)
  }

  readonly #failStream = (error: unknown): never => {
    throw this.errorOf(error, false)
  }

  /** Counts calls that follow from one another. Those of a burst come before the next microtask, and count once. */
  #countCall(): void {
    if (this.#isCounted) return
    this.#isCounted = true
    this.answers.count()
    void resolved.then(this.#uncount)
  }

  readonly #uncount = (): void => {
    this.#isCounted = false
    this.#microtask++
  }

  #subscribe<T>(
    source$: Observable<T>,
    subscriber: Subscriber<T>,
    { isCall, isHot, copier }: Ending,
    failures: { count: number },
  ): void {
    const copy = copier?.() as ((value: T) => T) | undefined
    const delivery = new Delivery(subscriber)
    const answers = this.answers
    const begunIn = this.#microtask
    const mayWait = isCall || (!isHot && answers.isFull)
    let isEarly = true
    const next = (value: T): void => {
      failures.count = 0
      // A program may read a value that is there at once right after it subscribes.
      const mustWait = mayWait && !isEarly && answers.isFull
      delivery.next(copy === undefined ? value : copy(value), mustWait ? answers : undefined)
    }
    const error = (error: unknown): void => {
      failures.count++
      delivery.error(this.errorOf(error, isCall), this.failures)
    }
    const complete = (): void => {
      const failure = isCall ? undefined : this.failure()
      if (failure !== undefined) error(failure.cause)
      else if (isEarly) delivery.complete(isCall ? answers : this.failures)
      // The engine handles what a step causes in the same microtask.
      else delivery.complete(answers.isFull || begunIn === this.#microtask ? answers : undefined)
    }
    const notified = { next, error, complete }
    const observer = isCall ? inPresentContext(notified) : notified
    this.#countCall()
    if (!isCall && this.failure() !== undefined) return complete()
    // A source that emits during the subscription must see at once that the subscriber has left.
    new Observable<T>((own) => {
      subscriber.add(own)
      return source$.subscribe(own)
    }).subscribe(isCall && this.hold ? this.hold.observer(observer, () => isEarly) : observer)
    isEarly = false
  }
}

/** A cold call belongs to its subscriber, so it answers in that subscriber's context, as after `await`. */
function inPresentContext<T>({ next, error, complete }: Observer<T>): Observer<T> {
  const inContext = captureContext()
  return {
    next: (value) => inContext(next, value),
    error: (cause: unknown) => inContext(error, cause),
    complete: () => inContext(complete, undefined),
  }
}
