/** Median and range of several runs. */
export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
}

export function spread(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b)
  const half = sorted.length / 2
  const low = sorted[Math.ceil(half) - 1]!
  const high = sorted[Math.floor(half)]!
  return { median: (low + high) / 2, min: sorted[0]!, max: sorted.at(-1)! }
}

/** Divides each run by the baseline's run beside it: what slows the machine down slows both. */
export const ratios = (values: readonly number[], baseline: readonly number[]): number[] =>
  values.map((value, i) => value / baseline[i]!)

/** Returns the growth from the first to the last value, as a share of their mean, by linear regression. */
export function growth(values: readonly number[]): number {
  const { length } = values
  if (length < 2) return 0
  return (slope(values) * (length - 1)) / mean(values)
}

/** Returns the growth from one value to the next, by linear regression. */
export function slope(values: readonly number[]): number {
  const middle = (values.length - 1) / 2
  const average = mean(values)
  let [covariance, variance] = [0, 0]
  for (const [i, value] of values.entries()) {
    covariance += (i - middle) * (value - average)
    variance += (i - middle) ** 2
  }
  return variance === 0 ? 0 : covariance / variance
}

export const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length
