import type { Millis } from '../../../lib/protocol/types.ts'
import { isDurable } from '../../../lib/options/checks.ts'
import { trackingOf } from '../../../lib/results/tracked.ts'
import type { Source } from '../source.ts'

/** A node is slow if so many readers fill so many slices within the period, mostly with results that they had before. */
const [MIN_READERS, MIN_SLICES, PERIOD_MS] = [100, 50, 60_000]

/** Says once that a node would be faster with `pureQueries`. */
export class SlowViews {
  #hasWarned = false
  #since: Millis = -Infinity
  #slices = 0
  /** Repeated results, less new ones. */
  #waste = 0

  constructor(private readonly settings: Source['settings']) {}

  onResult(isNew: boolean): void {
    this.#waste += isNew ? -1 : 1
  }

  onFullSlice(readers: number, now: Millis): void {
    const { pureQueries, machine, notices } = this.settings
    if (pureQueries || this.#hasWarned || readers < MIN_READERS) return
    if (isDurable(machine) && trackingOf(machine as object) === undefined) return
    if (now - this.#since > PERIOD_MS) [this.#since, this.#slices, this.#waste] = [now, 0, 0]
    if (++this.#slices < MIN_SLICES || this.#waste <= 0) return
    this.#hasWarned = true
    notices.report(
      'slow-views',
      `${readers} live views run again after each change, mostly for the same result: ` +
        'if your queries and selectors read only the state, set `pureQueries: true`',
    )
  }
}
