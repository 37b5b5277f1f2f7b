/** Ratio of the widths of neighbouring buckets: it bounds the error of a percentile. */
const GROWTH = 1.02
const SMALLEST_MS = 0.001
const BUCKETS_OF_E = 1 / Math.log(GROWTH)
const BUCKETS = 1024

/** Counts latencies, in ms, in buckets. Percentiles are exact to 1 %. */
export class Histogram {
  readonly #counts = new Uint32Array(BUCKETS)
  count = 0
  /** The exact maximum; `NaN` without latencies. */
  max = NaN

  record(ms: number): void {
    const bucket = Math.log(ms / SMALLEST_MS) * BUCKETS_OF_E
    this.#counts[Math.min(BUCKETS - 1, Math.max(0, Math.floor(bucket)))]! += 1
    this.count++
    if (!(ms <= this.max)) this.max = ms
  }

  /** Returns the latency that a share `p` of all do not exceed; `NaN` without latencies. */
  percentile(p: number): number {
    let seen = 0
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.#counts[bucket]!
      if (seen > 0 && seen >= p * this.count) return SMALLEST_MS * GROWTH ** (bucket + 0.5)
    }
    return NaN
  }

  clear(): void {
    this.#counts.fill(0)
    this.count = 0
    this.max = NaN
  }
}
