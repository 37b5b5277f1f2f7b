/**
 * A worker that can ask for a job directly behind the command that adds it, so that both share one commit. That command
 * names the worker as its `taker`, and so does not wake it for a second request.
 */
export interface Taker {
  readonly token: string
  /** It has a free slot and no command in flight, and has found no further job. */
  readonly isWaiting: boolean
  askAhead(): void
}

/** The workers of one process, by their queues. */
export class Takers {
  readonly #byQueue = new Map<string, Set<Taker>>()

  /** Returns the function that removes the worker. */
  add(queue: string, taker: Taker): () => void {
    const takers = this.#byQueue.get(queue) ?? new Set()
    this.#byQueue.set(queue, takers.add(taker))
    return () => {
      takers.delete(taker)
      if (takers.size === 0) this.#byQueue.delete(queue)
    }
  }

  find(queue: string): Taker | undefined {
    for (const taker of this.#byQueue.get(queue) ?? []) if (taker.isWaiting) return taker
    return undefined
  }
}
