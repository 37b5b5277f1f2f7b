import type { Millis } from '../../lib/protocol/types.ts'

/** Statistics of the times without a leader, in ms. */
export interface Statistics {
  readonly median: Millis
  readonly p99: Millis
  readonly max: Millis
}

/** Expects values in ascending order. Returns `NaN` without values. */
export function statisticsOf(sorted: readonly Millis[]): Statistics {
  return { median: quantile(sorted, 0.5), p99: quantile(sorted, 0.99), max: quantile(sorted, 1) }
}

/** Returns the smallest value that a share `q` of all values does not exceed. */
export const quantile = (sorted: readonly Millis[], q: number): Millis =>
  sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)] ?? NaN
