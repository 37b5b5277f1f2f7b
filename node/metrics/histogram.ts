import type { Millis } from '../../lib/protocol/types.ts'
import type { Histogram } from './types.ts'

/** Bounds of a decade: each about a tenth above the one before it, with those that people choose for coarse buckets. */
const DECADE = [
  ...[1, 1.1, 1.2, 1.35, 1.5, 1.65, 1.8, 2, 2.25, 2.5, 2.75, 3],
  ...[3.3, 3.6, 4, 4.5, 5, 5.5, 6, 6.6, 7.3, 8, 9],
]

/** From 0.01 ms to 100 s. */
const BOUNDS: readonly Millis[] = [
  ...[-2, -1, 0, 1, 2, 3, 4].flatMap((power) => DECADE.map((bound) => scale(bound, power))),
  100_000,
]

/** Without the noise of binary fractions. */
function scale(bound: number, power: number): number {
  return Number(`${bound}e${power}`)
}

/** Counts measured times. */
export class Recorder {
  readonly #counts = BOUNDS.map(() => 0).concat(0)
  #count = 0
  #sum = 0

  /** `times`: how many commands took this long. */
  record(ms: Millis, times = 1): void {
    const index = bucketOf(ms)
    this.#counts[index] = this.#counts[index]! + times
    this.#count += times
    this.#sum += ms * times
  }

  get histogram(): Histogram {
    return { bounds: BOUNDS, counts: [...this.#counts], count: this.#count, sum: this.#sum }
  }
}

/** The first bound that is not below the time. */
function bucketOf(ms: Millis): number {
  let low = 0
  let high = BOUNDS.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (BOUNDS[middle]! < ms) low = middle + 1
    else high = middle
  }
  return low
}

/** What was measured after `earlier`, an older value of the same histogram. */
export const histogramSince = (later: Histogram, earlier: Histogram): Histogram => ({
  bounds: later.bounds,
  counts: later.counts.map((count, i) => count - earlier.counts[i]!),
  count: later.count - earlier.count,
  sum: later.sum - earlier.sum,
})

/** The time that this share of the measured ones does not exceed: 0.5 for the median. `undefined` without any. */
export function quantile({ bounds, counts, count }: Histogram, share: number): Millis | undefined {
  if (count === 0) return undefined
  const rank = Math.max(1, Math.ceil(share * count))
  let seen = 0
  const bucket = counts.findIndex((some) => (seen += some) >= rank)
  return bounds[bucket] ?? Infinity
}
