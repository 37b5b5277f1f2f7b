import {
  distinctUntilChanged,
  filter,
  lastValueFrom,
  map,
  NEVER,
  Observable,
  Subscription,
  type Subscriber,
} from 'rxjs'
import { Stopped } from 'rxraft'
import { isAnyObservable } from 'rxraft/internal'
import * as check from '../checks.ts'
import { ClaimLost, LockBusy } from '../errors.ts'
import type { LockInfo, LockKind } from '../protocol.ts'
import { failOnAbort, untilAborted, type AbortOptions, type Work } from './calls.ts'
import { captureContext, inSubscriberContext } from './context.ts'
import type { Link } from './link.ts'
import { isAsyncGenerator, Run, type RunObserver } from './run.ts'
import type { ClaimObserver, ClaimSession } from './session.ts'

export interface Held {
  /** Greater than the fence of every earlier holder. Let the systems that you write to refuse smaller ones. */
  readonly fence: number
  /** Aborts when the work must stop before its end. */
  readonly signal: AbortSignal
}

export interface HoldOptions extends AbortOptions {
  /** Milliseconds to wait for another holder, before `LockBusy`. With 0, tries once. Default: no limit. */
  readonly wait?: number
}

export type Holder = Pick<LockInfo, 'holder' | 'fence'>

export interface Lock {
  /** Bytes are one result, not a stream of numbers. */
  hold<T extends Uint8Array>(work: (held: Held) => T, options?: HoldOptions): Observable<T>
  /**
   * Waits for the lock, runs `work`, and emits its values. Releases the lock when the work ends, or when you
   * unsubscribe. Completes, and emits the result of a promise, only once the cluster confirms that the lock was held to
   * the end. Cold.
   *
   * ```
   * work              -x-y|
   * a: hold(work)     --x-y|
   * b: hold(work)     -------x-y|
   * ```
   *
   * Errors with `ClaimLost`, `LockBusy`, `Stopped`, the error of the work, or the reason of the signal.
   */
  hold<T>(work: (held: Held) => Work<T>, options?: HoldOptions): Observable<T>
  /** The present holder or `undefined`, then later ones. It may skip a holder. */
  readonly holder$: Observable<Holder | undefined>
  /** `hold` as a promise: `await lock.promises.hold(work)`. */
  readonly promises: LockPromises
}

/** The cold call of a lock as a promise. It begins at once, and rejects with the errors of its Observable. */
export interface LockPromises {
  /** Resolves with the last value of the Observable or generator, or `undefined` without one. */
  hold<T>(
    work: (held: Held) => Observable<T> | AsyncGenerator<T>,
    options?: HoldOptions,
  ): Promise<T | undefined>
  /** Waits for the lock, runs `work`, and resolves with its result once the cluster confirms that the lock was held to the end. */
  hold<T>(work: (held: Held) => T, options?: HoldOptions): Promise<Awaited<T>>
}

export interface Leadership extends Pick<Lock, 'holder$'> {
  /**
   * Runs `service` while this process leads, and emits its values. The process leads until you unsubscribe, even if the
   * service completes. After it has lost the leadership, it waits for it again. Cold.
   *
   * ```
   * service           -x-x-x-x-x-x-x-x
   * a: run(service)   --x-x-x!
   * b: run(service)   ---------x-x-x-x
   * ```
   *
   * Errors if the service does. Completes when the signal aborts, the node stops, or the client is closed.
   */
  run<T>(service: (held: Held) => Work<T>, options?: AbortOptions): Observable<T>
}

interface LockContext {
  readonly link: Link
  readonly session: ClaimSession
  readonly kind: LockKind
  readonly name: string
}

export function createLock(context: LockContext): Lock {
  function holdCold<T>(work: (held: Held) => Work<T>, options: HoldOptions = {}): Observable<T> {
    const { wait, signal } = options
    check.callable(work, 'work')
    if (wait !== undefined && wait !== Infinity) check.timerDuration(0)(wait, 'wait')
    return hold(context, work, wait).pipe(failOnAbort(signal), inSubscriberContext)
  }
  const promises: LockPromises = {
    async hold<T>(
      work: (held: Held) => Observable<T> | AsyncGenerator<T> | T,
      options?: HoldOptions,
    ) {
      check.callable(work, 'work')
      const whole = (held: Held): Work<T> => {
        const result: unknown = work(held)
        return (
          isAnyObservable(result) || isAsyncGenerator(result) ? result : Promise.resolve(result)
        ) as Work<T>
      }
      return lastValueFrom(holdCold(whole, options), { defaultValue: undefined })
    },
  }
  return { hold: holdCold, holder$: holders(context), promises }
}

export const createLeadership = (context: LockContext): Leadership => ({
  run(service, options = {}) {
    check.callable(service, 'service')
    return hold(context, service).pipe(context.link.untilStopped(), untilAborted(options.signal))
  },
  holder$: holders(context),
})

const hold = <T>(context: LockContext, work: (held: Held) => Work<T>, wait?: number) =>
  new Observable<T>((subscriber) => new LockClaim(context, work, wait, subscriber).open())

const holders = ({ link, kind, name }: LockContext): Observable<Holder | undefined> =>
  link.changes({ type: kind, name }).pipe(
    link.viewOf({ type: 'holder', kind, name }),
    map(({ lock }) => lock && { holder: lock.holder, fence: lock.fence }),
    distinctUntilChanged((a, b) => a?.fence === b?.fence),
  )

/** One subscription to a lock. */
class LockClaim<T> implements ClaimObserver {
  readonly #inContext = captureContext()
  #fence: number | undefined
  /** Set from the start of the work on. */
  #run: Run<T> | undefined
  /** Set while the work runs. */
  #controller: AbortController | undefined
  /** The waiting for the lock, or for the confirmation. */
  #phase = new Subscription()
  /** Keeps a stopping node waiting, from the start of the work until the lock is given back. */
  #stopTask = Subscription.EMPTY

  constructor(
    private readonly context: LockContext,
    private readonly work: (held: Held) => Work<T>,
    private readonly wait: number | undefined,
    private readonly subscriber: Subscriber<T>,
  ) {}

  open(): void {
    const { link } = this.context
    this.subscriber.add(() => this.#release())
    this.subscriber.add(link.stopped$.subscribe({ next: this.#onStop, error: this.#fail }))
    if (this.wait === 0) this.#limitOneTry()
    else if (this.wait !== undefined && this.wait !== Infinity) {
      this.#phase.add(link.scheduler.schedule(() => this.#onBusy(this.wait!), this.wait))
    }
    this.#acquire()
  }

  /** One try needs answers of the cluster, too: the grant, and after a slow grant its confirmation. */
  #limitOneTry(): void {
    const { link, name } = this.context
    this.#endPhase()
    const onDeadline = (): void => this.#fail(new LockBusy(name, link.timeout, false))
    this.#phase.add(link.deadline().subscribe(onDeadline))
  }

  start(): void {
    const fence = this.#fence!
    this.context.session.graces.whenFree(this.#resource, () => {
      if (this.#fence === fence) this.#inContext(() => this.#startWork(fence))
    })
  }

  lose(error: ClaimLost): void {
    if (this.#fence === undefined) return
    const hasStarted = this.#run !== undefined
    this.#release(error)
    if (hasStarted && this.context.kind === 'lock') this.#fail(error)
    else this.context.session.graces.whenFree(this.#resource, () => this.#acquire())
  }

  get #resource(): string {
    return `${this.context.kind}:${this.context.name}`
  }

  #startWork(fence: number): void {
    this.#endPhase()
    const { link, kind, name } = this.context
    const title = `the ${kind === 'lock' ? 'holder of the lock' : 'service of the leader'} ${JSON.stringify(name)}`
    const stopTask = link.onStop((signal) => this.#onNodeStop(signal), title)
    // A node that is stopping has just ended the claim, if it is too late for it.
    if (this.#fence === undefined) return stopTask.unsubscribe()
    this.#stopTask = stopTask
    const { signal } = (this.#controller = new AbortController())
    const run = (this.#run = new Run<T>())
    const observer: RunObserver<T> = {
      next: (value) => this.subscriber.next(value),
      error: this.#fail,
      resolve: (value) => this.#finish(fence, [value]),
      complete: () => this.#finish(fence, []),
    }
    run.start(() => this.work({ fence, signal }), observer)
  }

  /** A service has no end of its own, so it ends at once. The work of a lock may use all the time. */
  #onNodeStop(signal: AbortSignal): Observable<never> {
    if (this.context.kind === 'leader') this.#release()
    else if (signal.aborted) this.#onStop()
    else signal.addEventListener('abort', this.#onStop)
    return NEVER
  }

  #finish(fence: number, results: readonly T[]): void {
    const { session, kind } = this.context
    const emit = (): void => results.forEach((result) => this.subscriber.next(result))
    if (kind === 'leader') return emit()
    this.#controller = undefined
    const onAnswer = (wasHeld: boolean): void => {
      if (!wasHeld)
        return this.#fail(
          new ClaimLost('the cluster does not confirm that the lock was held until the work ended'),
        )
      this.#fence = undefined
      emit()
      this.subscriber.complete()
    }
    this.#phase.add(session.releaseHeld(fence).subscribe({ next: onAnswer, error: this.#fail }))
  }

  /** Aborts the work, and gives the lock back once it has ended. */
  #release(reason?: ClaimLost): void {
    const { session } = this.context
    const [fence, run, controller] = [this.#fence, this.#run, this.#controller]
    const stopTask = this.#stopTask
    this.#fence = this.#run = this.#controller = undefined
    this.#stopTask = Subscription.EMPTY
    // A caller that loses its place in the line keeps the deadline of `wait`.
    if (reason === undefined) this.#endPhase()
    const release = (): void => {
      session.release(fence === undefined ? [] : [fence])
      stopTask.unsubscribe()
    }
    if (fence === undefined || run === undefined) return release()
    this.#inContext(() => {
      run.stop((ending) => session.graces.await(this.#resource, ending, release))
      controller?.abort(reason)
    })
  }

  #acquire(): void {
    if (this.subscriber.closed) return
    const { link, session, kind, name } = this.context
    const sentAt = link.scheduler.now()
    const info = session.info()
    link.deliver({ type: 'acquire', kind, name, session: info }).subscribe({
      next: ({ fence, isHeld }) => {
        if (this.subscriber.closed) return session.release([fence])
        this.#fence = fence
        if (isHeld && this.wait === 0) this.#limitOneTry()
        session.track(fence, isHeld, { sentAt, timeout: info.timeout }, this)
        if (!isHeld) this.#awaitGrant(fence)
      },
      error: this.#fail,
    })
  }

  #awaitGrant(fence: number): void {
    if (this.wait === 0) return this.#onBusy(0)
    const { link, session, kind, name } = this.context
    // No holder, or a later one, shows that this caller has lost its place.
    const granted$ = link
      .changes({ type: kind, name })
      .pipe(filter((holder) => !holder || holder >= fence))
    this.#phase.add(
      granted$.subscribe({
        next: () => session.renew(),
        error: this.#fail,
        complete: this.#onStop,
      }),
    )
  }

  #endPhase(): void {
    this.#phase.unsubscribe()
    this.#phase = new Subscription()
  }

  readonly #fail = (error: unknown): void => this.subscriber.error(error)
  readonly #onBusy = (waited: number): void =>
    this.#fail(new LockBusy(this.context.name, waited, this.#fence !== undefined))
  readonly #onStop = (): void => this.#fail(new Stopped('unknown'))
}
