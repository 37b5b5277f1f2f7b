/**
 * Limits the bytes of proposals that wait for the leader's answer. As in TCP's slow start: an overloaded leader closes
 * the window, one command probes, and each accepted batch doubles the window. So the node does not encode the same
 * commands again and again.
 */
export class CongestionWindow {
  #waitingBytes = 0
  #limit: number
  #isOverloaded = false
  /** The longest batch with more than one command. */
  maxBatchBytes: number

  constructor(
    /** The limit of a fully open window, in bytes. */
    private readonly maxLimit: number,
    private readonly maxAppendBytes: number,
  ) {
    this.#limit = maxLimit
    this.maxBatchBytes = Math.min(maxAppendBytes, maxLimit)
  }

  get isFull(): boolean {
    return this.#isOverloaded || this.#waitingBytes > this.#limit
  }

  /** Whether the leader refused the latest batch, and has shown no sign of accepting more. */
  get isOverloaded(): boolean {
    return this.#isOverloaded
  }

  onSent(bytes: number): void {
    this.#waitingBytes += bytes
  }

  /** Call it for every answer, then `onAccepted` or `onOverloaded` where they apply. */
  onAnswered(bytes: number): void {
    this.#waitingBytes -= bytes
  }

  onAccepted(bytes: number): void {
    this.#isOverloaded = false
    if (this.#limit < this.maxLimit) {
      this.#setLimit(Math.min(this.maxLimit, 2 * this.#limit + bytes))
    }
  }

  onOverloaded(): void {
    this.#isOverloaded = true
    this.#setLimit(0)
  }

  /** Lets a single command through. */
  probe(): void {
    this.#isOverloaded = false
  }

  #setLimit(limit: number): void {
    this.#limit = limit
    this.maxBatchBytes = Math.min(this.maxAppendBytes, limit)
  }
}
