import { setTimeout as sleep } from 'node:timers/promises'
import { httpCall } from '../stores/httpCall.ts'
import type { Store } from '../stores/store.ts'

/** Between two writes: the resolution of a gap. */
const INTERVAL_MS = 20

/** A slower write counts as failed. */
const TIMEOUT_MS = 5_000

/** Sends writes at a steady rate, whether or not earlier ones are answered. */
export class Writer {
  /** Whether each write succeeded. */
  readonly calls: Promise<boolean>[] = []
  #lastAcknowledged = performance.now()
  #longestGap = 0
  /** The number of writes up to the latest one that succeeded. */
  #succeeded = 0
  readonly #timer: NodeJS.Timeout

  constructor({ put }: Pick<Store, 'put'>, addresses: readonly string[]) {
    this.#timer = setInterval(() => {
      const n = this.calls.length
      const call = httpCall(addresses[n % addresses.length]!, put('key', 'x')).then(
        ({ status }) => status === 200 && this.#acknowledge(n),
        () => false,
      )
      this.calls.push(Promise.race([call, sleep(TIMEOUT_MS, false)]))
    }, INTERVAL_MS)
  }

  /** Waits until a write that begins after this call succeeds. Returns false if none does in time. */
  async nextWrite(timeoutMs: number): Promise<boolean> {
    const [sent, end] = [this.calls.length, performance.now() + timeoutMs]
    while (this.#succeeded <= sent && performance.now() < end) await sleep(INTERVAL_MS)
    return this.#succeeded > sent
  }

  /** Returns the longest time without an acknowledgement, in ms. */
  stop(): number {
    clearInterval(this.#timer)
    return Math.max(this.#longestGap, performance.now() - this.#lastAcknowledged)
  }

  #acknowledge(n: number): true {
    const now = performance.now()
    this.#longestGap = Math.max(this.#longestGap, now - this.#lastAcknowledged)
    this.#lastAcknowledged = now
    this.#succeeded = Math.max(this.#succeeded, n + 1)
    return true
  }
}
