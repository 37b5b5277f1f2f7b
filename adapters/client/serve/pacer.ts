import { mergeMap, Observable, type MonoTypeOperatorFunction } from 'rxjs'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'

/** So many steps of handshakes take about 10 ms. */
export const JOBS_PER_TURN = 32

/**
 * Spreads work for thousands of clients over turns of the event loop, in order. Between the turns, the node sends its
 * heartbeats and commits.
 */
export class Pacer {
  readonly #waiting = new Fifo<() => void>()
  #left = JOBS_PER_TURN

  /** Runs the job at once, unless this turn has had its share. */
  run(job: () => void): void {
    this.#waiting.push(job)
    this.#work()
  }

  /** Skips the clients that have left the set before their turn. */
  forEach<T>(clients: ReadonlySet<T>, job: (client: T) => void): void {
    for (const client of clients) this.run(() => clients.has(client) && job(client))
  }

  /** Passes each value on in its turn. */
  inTurn<T>(): MonoTypeOperatorFunction<T> {
    return mergeMap(
      (value) =>
        new Observable<T>((subscriber) =>
          this.run(() => {
            subscriber.next(value)
            subscriber.complete()
          }),
        ),
    )
  }

  #work(): void {
    while (this.#left > 0 && this.#waiting.length > 0) {
      if (this.#left-- === JOBS_PER_TURN) setImmediate(this.#onTurn)
      this.#waiting.shift()!()
    }
  }

  readonly #onTurn = (): void => {
    this.#left = JOBS_PER_TURN
    this.#work()
  }
}
