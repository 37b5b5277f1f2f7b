// Estimates from its progress how much heap a restore or a replay needs, so it works for the data of any release.

/** The heap that is alive after so many bytes of a snapshot or a log. */
export interface Sample {
  readonly done: number
  readonly heap: number
}

export interface Samples {
  readonly lowest: Sample
  readonly latest: Sample
}

/** Less growth than this share of the heap may be garbage, or commands in hand. */
const NOISE = 0.05

/** Bytes of heap for each further byte of data. */
export function growthOf({ lowest, latest }: Samples, limit: number): number {
  const [heap, done] = [latest.heap - lowest.heap, latest.done - lowest.done]
  return done > 0 && heap >= NOISE * limit ? heap / done : 0
}
