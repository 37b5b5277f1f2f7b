import { noop, type Observer, type Subscription } from 'rxjs'
import { lazyWorkOf } from 'rxraft/internal'
import { streamOf, type Work } from './calls.ts'

export interface RunObserver<T> extends Observer<T> {
  /** The result of work that is no stream, in place of `next` and `complete`. */
  resolve(value: T): void
}

/** `ending` settles when the user's code has ended. Without it, that is the case already. */
type OnStopped = (ending?: PromiseLike<unknown>) => void

/** One call of a user's function. Unsubscribing stops an Observable, but not a promise or an async generator. */
export class Run<T> {
  #observer: RunObserver<T> | undefined
  #work: unknown
  #promise: Promise<T> | undefined
  #subscription: Subscription | undefined
  #isStarting = false
  #onStopped: OnStopped | undefined

  start(call: () => Work<T>, observer: RunObserver<T>): void {
    this.#observer = observer
    this.#isStarting = true
    try {
      this.#follow((this.#work = call()))
    } catch (error) {
      this.#end()?.error(error)
    }
    this.#isStarting = false
    if (this.#onStopped !== undefined) this.stop(this.#onStopped)
  }

  /** The observer hears no more. */
  stop(onStopped: OnStopped): void {
    this.#observer = undefined
    if (this.#isStarting) return void (this.#onStopped = onStopped)
    try {
      this.#subscription?.unsubscribe()
    } catch {
      // Aborted work has no outcome, so a teardown that throws counts no more than a promise that rejects.
    }
    const work = this.#work
    const ending = isAsyncGenerator(work) ? work.return(undefined) : this.#promise
    onStopped(ending?.then(noop, noop))
  }

  #follow(work: Work<T>): void {
    const error = (error: unknown): void => this.#end()?.error(error)
    const stream = streamOf(work)
    if (stream === undefined) {
      if (!isThenable(work)) return this.#end()?.resolve(work as T)
      this.#promise = Promise.resolve(work as PromiseLike<T>)
      return void this.#promise.then((value) => this.#onResolved(value), error)
    }
    this.#subscription = stream.subscribe({
      next: (value) => this.#observer?.next(value),
      error,
      complete: () => this.#end()?.complete(),
    })
  }

  /** An async function can return work that has not begun, which is no result. */
  #onResolved(value: T): void {
    const observer = this.#end()
    if (observer === undefined) return
    if (lazyWorkOf(value) === undefined) observer.resolve(value)
    else this.start(() => value, observer)
  }

  #end(): RunObserver<T> | undefined {
    const observer = this.#observer
    this.#observer = this.#promise = this.#work = undefined
    return observer
  }
}

const isThenable = (work: unknown): boolean =>
  typeof (work as PromiseLike<unknown> | undefined)?.then === 'function'

export const isAsyncGenerator = (work: unknown): work is AsyncGenerator =>
  Object.prototype.toString.call(work) === '[object AsyncGenerator]'
