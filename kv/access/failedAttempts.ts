/** Number of failed attempts after which a host must wait, and for how many ms. */
const LIMIT = { count: 10, ms: 60_000 } as const

/** Maximum number of hosts to remember. */
const HOSTS = 10_000

interface Failures {
  count: number
  /** When to forget the failures, on the clock `now`. */
  readonly end: number
}

/** Counts wrong tokens of each host, to slow down guessing. */
export class FailedAttempts {
  readonly #failures = new Map<string, Failures>()

  constructor(private readonly now = () => performance.now()) {}

  /** Milliseconds that a host has to wait, or 0. */
  waitOf(host: string): number {
    const failures = this.#failures.get(host)
    const left = failures === undefined ? 0 : failures.end - this.now()
    if (left <= 0) this.#failures.delete(host)
    return failures !== undefined && failures.count >= LIMIT.count ? Math.max(0, left) : 0
  }

  add(host: string): void {
    const failures = this.#failures.get(host)
    if (failures !== undefined && failures.end > this.now()) return void failures.count++
    this.#failures.delete(host)
    this.#failures.set(host, { count: 1, end: this.now() + LIMIT.ms })
    // A `Map` iterates in the order of insertion, so the first host is the oldest.
    for (const [oldest] of this.#failures) {
      if (this.#failures.size <= HOSTS) break
      this.#failures.delete(oldest)
    }
  }
}
