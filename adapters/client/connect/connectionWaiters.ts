import type { RaftError } from '../../../lib/protocol/errors.ts'
import type { ServerConnection } from './serverConnection.ts'

/** Waits for a connection to any server, as a watch does. */
export interface ConnectionWaiter {
  /** It misses nothing if it gets its connection later. */
  readonly canWait: boolean
  onConnection(server: ServerConnection): void
  fail(error: RaftError): void
  complete(): void
}

/** Waiters between two pauses. Thousands of watches at once would stall a new leader until the next election. */
const BURST = 256

/** Gives connections to waiters, in bursts to those that can wait. */
export class ConnectionWaiters {
  readonly #urgent = new Set<ConnectionWaiter>()
  readonly #others = new Set<ConnectionWaiter>()
  #left = BURST

  constructor(
    private readonly findServer: () => ServerConnection | undefined,
    private readonly afterPause: (resume: () => void) => unknown,
  ) {}

  /** The returned function removes the waiter. */
  add(waiter: ConnectionWaiter): () => void {
    const waiters = waiter.canWait ? this.#others : this.#urgent
    waiters.add(waiter)
    this.notify()
    return () => waiters.delete(waiter)
  }

  notify(): void {
    const server = this.findServer()
    if (server === undefined) return
    const next = [...this.#urgent]
    this.#urgent.clear()
    for (const waiter of this.#others) {
      if (this.#left === 0) break
      this.#others.delete(waiter)
      next.push(waiter)
      if (--this.#left === 0) this.afterPause(this.#resume)
    }
    for (const waiter of next) waiter.onConnection(server)
  }

  removeAll(): ConnectionWaiter[] {
    const all = [...this.#urgent, ...this.#others]
    this.#urgent.clear()
    this.#others.clear()
    return all
  }

  readonly #resume = (): void => {
    this.#left = BURST
    this.notify()
  }
}
