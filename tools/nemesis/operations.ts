/** A write, with its index if it was acknowledged. Otherwise says whether it may have taken effect. */
export interface Write {
  readonly key: string
  readonly value: string
  readonly outcome: number | 'unknown' | 'none'
  /** Time of the response, in ms. */
  readonly returned?: number
}

/** How stale a read may be: at most `ms` old, or at least as new as an index. */
export type Bound = { readonly within: number } | { readonly atLeast: number }

/** The result of a read that may be stale, within a bound. */
export interface BoundedRead {
  readonly key: string
  readonly bound: Bound
  /** Start of the read, in ms. */
  readonly invoked: number
  /** Index of the write that the read returned; 0 for no value. */
  readonly version: number
}
