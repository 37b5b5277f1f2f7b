import {
  concat,
  defer,
  distinctUntilChanged,
  filter,
  map,
  NEVER,
  Observable,
  Subscription,
  takeUntil,
  type Subscriber,
} from 'rxjs'
import { Stopped } from 'rxraft'
import * as check from '../checks.ts'
import { LockBusy, type ClaimLost } from '../errors.ts'
import type { LockInfo, LockKind } from '../protocol.ts'
import { failOnAbort, fromWork, whenAborted, type AbortOptions, type Work } from './calls.ts'
import type { Link } from './link.ts'
import type { ClaimObserver, Session } from './session.ts'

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
  /**
   * Waits for the lock, runs `work`, and emits its values. Releases the lock when the work ends, or when you
   * unsubscribe. Cold.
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
  readonly session: Session
  readonly kind: LockKind
  readonly name: string
}

export const createLock = (context: LockContext): Lock => ({
  hold(work, { wait = Infinity, signal } = {}) {
    check.callable(work, 'work')
    if (wait !== Infinity) check.timerDuration(0)(wait, 'wait')
    return hold(context, work, wait).pipe(failOnAbort(signal))
  },
  holder$: holders(context),
})

export const createLeadership = (context: LockContext): Leadership => ({
  run(service, { signal } = {}) {
    check.callable(service, 'service')
    return hold(context, (held) => concat(fromWork(service(held)), NEVER), Infinity).pipe(
      context.link.untilStopped(),
      takeUntil(whenAborted(signal)),
    )
  },
  holder$: holders(context),
})

const hold = <T>(context: LockContext, work: (held: Held) => Work<T>, wait: number) =>
  new Observable<T>((subscriber) => new LockClaim(context, work, wait, subscriber).open())

const holders = ({ link, kind, name }: LockContext): Observable<Holder | undefined> =>
  link.changes({ type: kind, name }).pipe(
    link.readLatest({ type: 'holder', kind, name }),
    map(({ lock }) => lock && { holder: lock.holder, fence: lock.fence }),
    distinctUntilChanged((a, b) => a?.fence === b?.fence),
    link.untilStopped(),
  )

/** One subscription to a lock. */
class LockClaim<T> implements ClaimObserver {
  #fence: number | undefined
  /** Set while the work runs. */
  #controller: AbortController | undefined
  /** The waiting, or the work. */
  #phase = new Subscription()

  constructor(
    private readonly context: LockContext,
    private readonly work: (held: Held) => Work<T>,
    private readonly wait: number,
    private readonly subscriber: Subscriber<T>,
  ) {}

  open(): void {
    const { link, session } = this.context
    this.subscriber.add(() => {
      this.#endPhase()
      if (this.#fence !== undefined) session.release([this.#fence])
    })
    this.subscriber.add(link.stopped$.subscribe({ next: this.#onStop, error: this.#fail }))
    if (this.wait !== Infinity) {
      // One try needs an answer of the cluster, too.
      const limit = this.wait === 0 ? link.timeout : this.wait
      this.#phase.add(link.scheduler.schedule(this.#onBusy, limit))
    }
    this.#acquire()
  }

  start(): void {
    this.#endPhase()
    const { signal } = (this.#controller = new AbortController())
    const phase = this.#phase
    const running = defer(() => fromWork(this.work({ fence: this.#fence!, signal }))).subscribe({
      next: (value) => this.subscriber.next(value),
      error: this.#fail,
      complete: () => {
        this.#controller = undefined
        this.subscriber.complete()
      },
    })
    phase.add(running)
  }

  lose(error: ClaimLost): void {
    this.#fence = undefined
    if (this.#controller !== undefined) {
      this.#endPhase(error)
      if (this.context.kind === 'lock') return this.#fail(error)
    }
    this.#acquire()
  }

  #acquire(): void {
    if (this.subscriber.closed) return
    const { link, session, kind, name } = this.context
    const sentAt = link.scheduler.now()
    link.deliver({ type: 'acquire', kind, name, session: session.info() }).subscribe({
      next: ({ fence, isHeld }) => {
        if (this.subscriber.closed) return session.release([fence])
        this.#fence = fence
        session.track(fence, isHeld, sentAt, this)
        if (!isHeld) this.#awaitGrant(fence)
      },
      error: this.#fail,
    })
  }

  #awaitGrant(fence: number): void {
    if (this.wait === 0) return this.#onBusy()
    const { link, session, kind, name } = this.context
    const granted$ = link
      .changes({ type: kind, name })
      .pipe(filter((holder) => holder === null || holder === fence))
    this.#phase.add(
      granted$.subscribe({
        next: () => session.renew(),
        error: this.#fail,
        complete: this.#onStop,
      }),
    )
  }

  #endPhase(reason?: ClaimLost): void {
    const controller = this.#controller
    this.#controller = undefined
    this.#phase.unsubscribe()
    this.#phase = new Subscription()
    controller?.abort(reason)
  }

  readonly #fail = (error: unknown): void => this.subscriber.error(error)
  readonly #onBusy = (): void => this.#fail(new LockBusy(this.context.name, this.wait))
  readonly #onStop = (): void => this.#fail(new Stopped('unknown'))
}
