/** A call that takes longer is slow, and the main thread leaves the next one to another thread. */
export const SLOW_MS = 25

/** A disk that finishes no write for so long is late. */
const LATE_MS = 100

/** Tells from the writes of a log whether its disk is late, with one timer for many writes. */
export class Lateness {
  #isLate = false
  #unfinished = 0
  #hasFinishedAny = false
  #timer: ReturnType<typeof setTimeout> | undefined

  get isLate(): boolean {
    return this.#isLate
  }

  onWrite(): void {
    this.#unfinished++
    if (this.#timer === undefined) this.#watch()
  }

  onWritten(): void {
    this.#unfinished--
    this.#hasFinishedAny = true
    this.#isLate = false
    if (this.#timer === undefined) this.#watch()
  }

  stop(): void {
    clearTimeout(this.#timer)
  }

  #watch(): void {
    if (this.#unfinished === 0 || this.#isLate) return
    this.#hasFinishedAny = false
    // After a blocked event loop, timers fire before the answers of the disk are read. So a second timer decides.
    this.#timer = setTimeout(() => (this.#timer = setTimeout(() => this.#decide())), LATE_MS)
  }

  #decide(): void {
    this.#timer = undefined
    this.#isLate = !this.#hasFinishedAny
    this.#watch()
  }
}
