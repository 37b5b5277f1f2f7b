import { noop, ReplaySubject, type Observable } from 'rxjs'
import { isPromise } from '../machines/durable/tasks.ts'

/** One call of the handler of a consumer, or of `follow().run`. Unsubscribing ends an Observable, but a promise runs on. */
export class RunningHandler {
  isRunning = true
  /** Whether its subscription or its term has ended, so that its commit will be repeated. */
  isAbandoned = false
  #hasReturned = false
  #returned: unknown
  #ended$: ReplaySubject<never> | undefined

  constructor(
    readonly title: string,
    private readonly onEnd: () => void,
  ) {}

  /** Completes when the handler has ended. */
  get ended$(): Observable<never> {
    return (this.#ended$ ??= new ReplaySubject(1))
  }

  call(handle: () => unknown): unknown {
    try {
      return (this.#returned = handle())
    } finally {
      this.#hasReturned = true
      // A handler may end its own subscription.
      if (this.isAbandoned) this.abandon()
    }
  }

  abandon(): void {
    this.isAbandoned = true
    if (!this.#hasReturned) return
    if (!isPromise(this.#returned)) return this.end()
    void Promise.resolve(this.#returned)
      .catch(noop)
      .then(() => this.end())
  }

  end(): void {
    if (!this.isRunning) return
    this.isRunning = false
    this.onEnd()
    this.#ended$?.complete()
  }
}
