import { defer, EMPTY, map, merge, noop, Observable, ReplaySubject, share, Subject } from 'rxjs'
import { NodeBoundary } from '../../../lib/boundary/nodeBoundary.ts'
import { copierOf } from '../../../lib/boundary/copies.ts'
import type { Codec } from '../../../lib/codec.ts'
import { forNewCommands } from '../../../lib/codec/heap.ts'
import { Stopped } from '../../../lib/protocol/errors.ts'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import { reportUnhandledError } from '../../../lib/support/report.ts'
import type { Call, Caller } from '../link/caller.ts'
import type { Thrown } from '../link/errors.ts'
import type { Facts } from '../link/shapes.ts'
import { Withdrawals } from './withdrawals.ts'

/** The boundary counts on each subscriber getting an object of its own, as from a node. */
const ownObject = <T>(value: T): T => (value?.constructor === Object ? { ...value } : value)

/** What the application knows of its node's end, and the calls that depend on that. */
export class Life {
  readonly boundary: NodeBoundary
  readonly withdrawals: Withdrawals
  readonly #ending$ = new ReplaySubject<void>(1)
  readonly ending$ = this.#ending$.asObservable()
  readonly #proposing$ = new Subject<unknown>()
  readonly proposing$ = this.#proposing$.asObservable()
  readonly #commands: Codec<unknown>
  hasEnded = false
  isStopping = (): boolean => false
  /** Whether commands of `submit` are under way. */
  hasCommands = (): boolean => false

  constructor(
    readonly caller: Caller,
    facts: Facts,
    codec: Codec<unknown>,
  ) {
    this.#commands = forNewCommands(codec)
    const recode = (command: unknown) => codec.decode(new Uint8Array(codec.encode(command)))
    const refusing$ = new ReplaySubject<void>(1)
    this.withdrawals = new Withdrawals(caller)
    this.boundary = new NodeBoundary({
      scheduler,
      timeouts: facts.timeouts,
      failure: () => caller.errors.failure,
      isStopping: () => this.hasEnded || this.isStopping(),
      isStopped: () => this.hasEnded,
      // Before the end, the node itself refuses.
      isRefusing: () => this.hasEnded,
      refusing$: merge(refusing$, this.ending$),
      refusalsIn: (term, known) => this.stream('refusalsIn', term, known),
      upToDate$: this.withdrawals.known$,
      copierOf: (row) => copierOf(row, recode),
    })
    const next = (failure?: { cause: Thrown }): void => {
      this.#end(failure && { cause: caller.errors.unpack(failure.cause) })
      caller.cancel(id)
    }
    caller.open(['refusing$'], { next: () => refusing$.next(), error: noop, complete: noop })
    const id = caller.open(['ending$'], { next, error: noop, complete: noop })
  }

  readonly report = (code: string, message: string): void =>
    this.hasEnded
      ? console.warn(`rxraft: ${message}`)
      : this.caller.tell('node.tools.report', code, message)

  /** The thread has ended. `cause` counts as the failure of a node that still ran. */
  onExit(cause: unknown, isError: boolean): void {
    if (!this.hasEnded) this.#end({ cause })
    else if (isError) reportUnhandledError(cause)
    this.caller.close()
  }

  /** Each command passes here on its way to the node. Throws the error of the codec. */
  encode(command: unknown, encoded?: Uint8Array): Uint8Array {
    const bytes = encoded ?? this.#commands.encode(command)
    if (this.#proposing$.observed) this.#proposing$.next(command)
    return bytes
  }

  /** A stream that ends with the node. */
  stream<T>(...call: Call): Observable<T> {
    return defer(() => (this.hasEnded ? EMPTY : this.caller.stream<T>(...call)))
  }

  /** A cold call with an answer. */
  call<T>(...call: Call): Observable<T> {
    return defer(() => (this.#refuse(), this.caller.stream<T>(...call)))
  }

  ask<T>(...call: Call): T {
    this.#refuse()
    return this.caller.ask(...call)
  }

  /** Crosses only while it has subscribers, and once for all. It is replayed if the node's stream is. */
  hot<T>(path: string, fold = (value: T, _last?: T): T => value): Observable<T> {
    let replayed: readonly T[] = []
    const shared$ = new Observable<T>((subscriber) => {
      const next = (sent: T): void => {
        const value = fold(sent, replayed[0])
        if (replayed.length > 0) replayed = [value]
        subscriber.next(value)
      }
      const error = (cause: unknown): void => subscriber.error(cause)
      const complete = (): void => subscriber.complete()
      const [id, early] = this.caller.openNow([path], { next, error, complete })
      replayed = early.slice(-1).map((sent) => fold(sent))
      return () => this.caller.cancel(id)
    }).pipe(share())
    const replaying$ = new Observable<T>((subscriber) => {
      if (this.hasEnded) return subscriber.complete()
      if (!shared$.subscribe(subscriber).closed) for (const it of replayed) subscriber.next(it)
    })
    return replaying$.pipe(map(ownObject))
  }

  #refuse(): void {
    if (this.hasEnded) throw new Stopped('none', this.caller.errors.failure)
  }

  #end(failure: ErrorOptions | undefined): void {
    this.caller.errors.failure = failure
    this.hasEnded = true
    this.#proposing$.complete()
    this.#ending$.next()
    this.#ending$.complete()
    if (failure !== undefined) this.boundary.throwUnlessHandled(failure.cause, this.hasCommands())
  }
}
