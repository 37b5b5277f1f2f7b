import { Stopped } from '../../lib/protocol/errors.ts'
import { callSafely } from '../../lib/support/report.ts'

/** Called once, when the request is done or refused. */
export interface AdminObserver<T> {
  readonly done: (result: T) => void
  readonly fail: (error: Error) => void
}

/** Requests for snapshots, membership changes or transfers that wait for an answer of the reducer. */
export class AdminCalls<W, T> {
  /** By ticket. */
  readonly #waiting = new Map<number, AdminObserver<T>>()
  #ticket = 0
  #stopped: Stopped | undefined

  constructor(
    /** Returns an error if the node is not started. */
    private readonly emit: (ticket: number, request: W) => Error | undefined,
  ) {}

  /** Returns a function that removes the observer. It does not cancel the request. */
  submit(request: W, observer: AdminObserver<T>): () => void {
    if (this.#stopped !== undefined) {
      observer.fail(this.#stopped)
      return () => undefined
    }
    const ticket = this.#ticket++
    this.#waiting.set(ticket, observer)
    const refusal = this.emit(ticket, request)
    if (refusal !== undefined) {
      this.#waiting.delete(ticket)
      observer.fail(refusal)
    }
    return () => this.#waiting.delete(ticket)
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0
  }

  onDone(ticket: number, result: T): void {
    this.#notify(ticket, (observer) => observer.done(result))
  }

  onRefused(ticket: number, error: Error): void {
    this.#notify(ticket, (observer) => observer.fail(error))
  }

  #notify(ticket: number, notify: (observer: AdminObserver<T>) => void): void {
    const observer = this.#waiting.get(ticket)
    this.#waiting.delete(ticket)
    if (observer !== undefined) callSafely(() => notify(observer))
  }

  stop(cause?: unknown): void {
    if (this.#stopped !== undefined) return
    const stopped = new Stopped('unknown', cause === undefined ? undefined : { cause })
    this.#stopped = stopped
    const waiting = [...this.#waiting.values()]
    this.#waiting.clear()
    for (const observer of waiting) callSafely(() => observer.fail(stopped))
  }
}
