import { Overloaded } from '../../../lib/protocol/errors.ts'

/** Limits how many queries wait at the same time. */
export class Semaphore {
  #used = 0
  #hasRefused = false

  constructor(private readonly max: number) {}

  /** Returns an error if too many queries wait already. */
  tryAcquire(): Overloaded | undefined {
    if (this.#used < this.max) {
      this.#used++
      return undefined
    }
    this.#hasRefused = true
    return new Overloaded(`${this.max} queries wait already: try again later`)
  }

  release(count = 1): void {
    this.#used -= count
  }

  /** Returns true once when queries are accepted again after `Overloaded`. */
  tryDrain(): boolean {
    if (!this.#hasRefused || this.#used >= this.max) return false
    this.#hasRefused = false
    return true
  }
}
