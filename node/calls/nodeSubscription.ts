import { Subscription } from 'rxjs'

/** Stops the node when it is unsubscribed, or at the end of a block with `await using running = node.connect()`. */
export class NodeSubscription extends Subscription implements AsyncDisposable {
  readonly #released: Promise<void>

  /** `released` resolves when the stopped node has closed its machine. */
  constructor(onStop: () => void, released = Promise.resolve()) {
    super(onStop)
    this.#released = released
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.unsubscribe()
    return this.#released
  }
}
