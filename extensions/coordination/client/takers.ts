import { randomName } from '../ambient.ts'
import type { ResultOf } from '../protocol.ts'

/** A worker that can ask for a job directly behind the command that adds it, so that both share one commit. */
export interface Taker {
  /** It has a free slot and no command in flight, and has found no further job. */
  readonly isWaiting: boolean
  readonly number: number
  askAhead(offer: Offer): void
}

/** A job on its way into the log, with the request of a waiting worker behind it. */
export class Offer {
  /** Set once the `add` has its result. */
  jobId: number | undefined
  #hasHeldWakeUp = false

  constructor(
    readonly taker: Taker,
    /** The `add` carries it as its `taker`, and servers repeat it in the wake-up of that command. */
    readonly token: string,
  ) {}

  /** Holds back the wake-up of this job, which would cause a second request. Returns false for any other. */
  holdsBack(wakeUp: unknown): boolean {
    if (wakeUp !== this.token) return false
    return (this.#hasHeldWakeUp = true)
  }

  /** Whether the worker needs that wake-up after all: a client's request can overtake the `add`. */
  owesWakeUp({ jobs, hasMore }: ResultOf<'work'>): boolean {
    return this.#hasHeldWakeUp && !hasMore && !jobs.some(([id]) => id === this.jobId)
  }
}

/** The workers of one process, by their queues. */
export class Takers {
  readonly #byQueue = new Map<string, Set<Taker>>()
  readonly #name = randomName()
  #offers = 0

  /** The lowest number that no worker of the queue has. So a new worker inherits the place of one that has left. */
  freeNumber(queue: string): number {
    const used = new Set([...(this.#byQueue.get(queue) ?? [])].map(({ number }) => number))
    let number = 0
    while (used.has(number)) number++
    return number
  }

  /** Returns the function that removes the worker. */
  add(queue: string, taker: Taker): () => void {
    const takers = this.#byQueue.get(queue) ?? new Set()
    this.#byQueue.set(queue, takers.add(taker))
    return () => {
      takers.delete(taker)
      if (takers.size === 0) this.#byQueue.delete(queue)
    }
  }

  /** Returns `undefined` unless a worker of the queue waits. */
  offer(queue: string): Offer | undefined {
    for (const taker of this.#byQueue.get(queue) ?? [])
      if (taker.isWaiting) return new Offer(taker, `${this.#name}.${this.#offers++}`)
    return undefined
  }
}
