import type { Subscriber } from 'rxjs'
import type { Gate } from './gate.ts'

/** Notifies one subscriber in order, even if some notifications wait at a gate or come from within its own callback. */
export class Delivery<T> {
  #waiting: (() => void)[] | undefined
  #isEmitting = false

  constructor(private readonly subscriber: Subscriber<T>) {}

  next(value: T, gate?: Gate): void {
    if (gate !== undefined || this.#waiting !== undefined || this.#isEmitting)
      return this.#send(() => this.subscriber.next(value), gate)
    this.#isEmitting = true
    this.subscriber.next(value)
    this.#isEmitting = false
    if (this.#waiting !== undefined) this.#flush()
  }

  error(error: unknown, gate: Gate): void {
    this.#send(() => this.subscriber.error(error), gate)
  }

  complete(gate?: Gate): void {
    this.#send(() => this.subscriber.complete(), gate)
  }

  #send(notify: () => void, gate: Gate | undefined): void {
    if (this.#waiting !== undefined) return void this.#waiting.push(notify)
    this.#waiting = [notify]
    if (this.#isEmitting) return
    if (gate === undefined) this.#flush()
    else gate.pass(() => this.#flush())
  }

  #flush(): void {
    for (const notify of this.#waiting!) notify()
    this.#waiting = undefined
  }
}
