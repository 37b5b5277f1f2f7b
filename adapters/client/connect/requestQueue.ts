import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { PendingRequest } from './requests.ts'

/** Requests that wait to be sent, in the order of their calls. */
export class RequestQueue {
  readonly #new = new Fifo<PendingRequest>()
  /** The earliest is the last. */
  #returned: PendingRequest[] = []

  /** Requests that were never taken. */
  get length(): number {
    return this.#new.length
  }

  get isEmpty(): boolean {
    return this.length + this.#returned.length === 0
  }

  get first(): PendingRequest | undefined {
    return this.#returned.at(-1) ?? this.#new.first
  }

  /** Removes the first requests while nobody waits for them. They would fill the queue during an outage. */
  dropAbandoned(): void {
    while (this.first?.hasObservers === false) this.shift()!.abandon()
  }

  push(request: PendingRequest): void {
    request.phase = 'queued'
    this.#new.push(request)
  }

  /** Puts requests back at their places. */
  restore(requests: readonly PendingRequest[]): void {
    if (requests.length === 0) return
    for (const request of requests) request.phase = 'queued'
    this.#returned = [...requests, ...this.#returned].sort((a, b) => b.ordinal - a.ordinal)
  }

  shift(): PendingRequest | undefined {
    return this.#returned.pop() ?? this.#new.shift()
  }

  removeAll(): PendingRequest[] {
    return Array.from({ length: this.#returned.length + this.length }, () => this.shift()!)
  }
}
