import type { ServerResponse } from 'node:http'
import { ResponseBudget, type Recipient } from 'rxraft/client/server'
import { fromEvent, takeUntil } from 'rxjs'

/** The bodies of all requests to a process share this memory. */
const budget = new ResponseBudget()

/** Bytes of a body that never wait for memory. */
const FREE_BYTES = 64 * 1024

/** Pauses a large body until there is memory for it, and counts it until its response is sent. */
export class Inflow implements Recipient {
  #received = 0
  #isCounted = false

  /** `expected` is the most that the body can have. `refuse` gets `Overloaded`. */
  constructor(
    private readonly response: ServerResponse,
    private readonly expected: number,
    private readonly refuse: (error: Error) => void,
  ) {}

  /** The missing bytes count twice, so that the budget sees the progress of a slow client. */
  get unsent(): number {
    const { req, writableEnded } = this.response
    if (!this.#isCounted || writableEnded || req.socket.destroyed) return 0
    return req.readableEnded ? this.#received : 2 * this.expected - this.#received
  }

  /** A whole request waits for the cluster, which is not the fault of its client. */
  drop(): void {
    const { req } = this.response
    if (!req.readableEnded) req.socket.destroy()
  }

  add(bytes: number): void {
    const wasFree = this.#received <= FREE_BYTES
    this.#received += bytes
    if (!wasFree || this.#received <= FREE_BYTES) return
    const { req } = this.response
    req.pause()
    budget
      .waitForRoom(this)
      .pipe(takeUntil(fromEvent(this.response, 'close')))
      .subscribe({
        next: () => {
          this.#isCounted = true
          budget.spend(this, this.unsent)
          req.resume()
        },
        error: (error: unknown) => {
          this.refuse(error as Error)
          req.resume()
        },
      })
  }
}
