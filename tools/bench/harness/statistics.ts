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

export const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length
