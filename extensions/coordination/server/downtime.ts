import { withOutage, type Outage } from '../outages.ts'
import { MAX_SKEW } from '../protocol.ts'

/** When this server could fire no schedule. The time that it spends on other firings does not count. */
export class Downtime {
  #outages: readonly Outage[] = []
  /** `Infinity` while the server is at work. */
  #downSince = 0
  #lookedAt = 0

  /** The server is down from this time on, until `end`. */
  begin(time: number): void {
    this.#downSince = Math.min(this.#downSince, time)
    this.#lookedAt = Math.max(this.#lookedAt, time)
  }

  end(): void {
    this.#downSince = Infinity
  }

  /** The server looks for due schedules. */
  onLook(now: number): void {
    // No batch takes this long, so the process was suspended, or its clock has jumped.
    if (now - this.#lookedAt > MAX_SKEW) this.begin(this.#lookedAt)
    this.#lookedAt = now
    const past = this.#outages.map(({ from, to }) => ({ from, to: Math.min(to, now) }))
    this.#outages = withOutage(past, { from: this.#downSince, to: now })
  }

  /** The end of the latest outage that has lasted so many ms, or 0. */
  endOfLatest(length: number): number {
    return Math.max(0, ...this.#outages.map(({ from, to }) => (to - from >= length ? to : 0)))
  }
}
