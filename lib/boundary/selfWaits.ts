import type { AsyncLocalStorage } from 'node:async_hooks'
import type { SchedulerLike } from 'rxjs'

/** One call of a function of the application, for which a stop waits. */
export interface Handler {
  /** Such as `the consumer "mailer"`. */
  readonly title: string
  readonly isRunning: boolean
  /** Does to this handler alone what a stop does when its time is up. */
  giveUp(): void
}

/** A handler that only seems to wait, because it has begun an async function that does, may still end in this time. */
const DEADLOCK_AFTER_MS = 1_000

/** The handlers in whose asynchronous context code runs, such as a lock's within a job's. */
type Context = readonly (readonly [owner: SelfWaits, handler: Handler])[]

let contexts: AsyncLocalStorage<Context> | undefined
const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks')

/** Finds the handlers that await the stop of their own node, which in turn waits for them. */
export class SelfWaits {
  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly warn: (message: string) => void,
  ) {}

  run<T>(handler: Handler, call: () => T): T {
    if (hooks === undefined) return call()
    contexts ??= new hooks.AsyncLocalStorage()
    const outer = contexts.getStore()?.filter(([, { isRunning }]) => isRunning) ?? []
    return contexts.run([...outer, [this, handler]], call)
  }

  isIn(title: string): boolean {
    const context = contexts?.getStore() ?? []
    return context.some(([owner, handler]) => owner === this && handler.title === title)
  }

  /** Returns the promise of a call such as `node.stop()`, as one that notices who awaits it. */
  watch<T>(call: string, stopping: Promise<T>): Promise<T> {
    return WatchedPromise.of(stopping, () => {
      for (const [owner, handler] of contexts?.getStore() ?? []) {
        if (owner !== this || !handler.isRunning) continue
        const timer = this.scheduler.schedule(() => this.#giveUp(call, handler), DEADLOCK_AFTER_MS)
        const cancel = (): void => timer.unsubscribe()
        void stopping.then(cancel, cancel)
      }
    })
  }

  #giveUp(call: string, handler: Handler): void {
    if (!handler.isRunning) return
    this.warn(
      `the node stops without waiting for ${handler.title}, which awaits ${call} and would wait for itself: write void ${call} there`,
    )
    handler.giveUp()
  }
}

type Callback<T, U> = ((value: T) => U | PromiseLike<U>) | null | undefined

/**
 * `await` calls the `then` of a subclass, and with two callbacks, as `return`, `Promise.all` and RxJS do.
 * `void leave().catch(…)` waits for nothing, but its result may be awaited in turn.
 */
class WatchedPromise<T> extends Promise<T> {
  #onAwait: (() => void) | undefined

  static of<T>(promise: Promise<T>, onAwait: (() => void) | undefined): Promise<T> {
    const watched = new WatchedPromise<T>((resolve) => resolve(promise))
    watched.#onAwait = onAwait
    return watched
  }

  override then<A = T, B = never>(onValue?: Callback<T, A>, onError?: Callback<unknown, B>) {
    if (onValue && onError) this.#onAwait?.()
    return WatchedPromise.of(this.#plain().then(onValue, onError), this.#onAwait)
  }

  override finally(onEnd?: (() => void) | null): Promise<T> {
    return WatchedPromise.of(this.#plain().finally(onEnd), this.#onAwait)
  }

  #plain(): Promise<T> {
    return new Promise((resolve, reject) => void super.then(resolve, reject))
  }
}
