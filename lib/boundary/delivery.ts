import type { Subscriber } from 'rxjs'
import type { Throttle } from './throttle.ts'

/** Notifies one subscriber in order, even if some notifications wait at a throttle or come from within its own callback. */
export class Delivery<T> {
  #waiting: (() => void)[] | undefined
  #isEmitting = false

  constructor(private readonly subscriber: Subscriber<T>) {}

  next(value: T, throttle?: Throttle): void {
    if (throttle !== undefined || this.#waiting !== undefined || this.#isEmitting)
      return this.#send(() => this.subscriber.next(value), throttle)
    this.#isEmitting = true
    this.subscriber.next(value)
    this.#isEmitting = false
    if (this.#waiting !== undefined) this.#flush()
  }

  error(error: unknown, throttle: Throttle): void {
    this.#send(() => this.subscriber.error(error), throttle)
  }

  complete(throttle?: Throttle): void {
    this.#send(() => this.subscriber.complete(), throttle)
  }

  #send(notify: () => void, throttle: Throttle | undefined): void {
    if (this.#waiting !== undefined) return void this.#waiting.push(notify)
    this.#waiting = [notify]
    if (this.#isEmitting) return
    if (throttle === undefined) this.#flush()
    else throttle.pass(() => this.#flush())
  }

  #flush(): void {
    for (const notify of this.#waiting!) notify()
    this.#waiting = undefined
  }
}
