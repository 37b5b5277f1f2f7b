// A wall clock that is ahead makes a schedule leap. Its row keeps what it has leapt over, so that the corrected clock can fire there.

import { MAX_SKEW } from '../protocol.ts'

/** No time after `start` and before `end` has fired. */
export type Gap = readonly [start: number, end: number]

/** Each outage leaves a gap too, so a row keeps only those that it has made or used last. */
const MAX_GAPS = 4

/** A shorter leap is over before a subscriber looks back. */
export const withGap = (gaps: readonly Gap[], [start, end]: Gap): readonly Gap[] =>
  end - start > MAX_SKEW ? [...gaps, [start, end] as const].slice(-MAX_GAPS) : gaps

/** The gap that has this time, or else the first one after it. */
export const gapFrom = (gaps: readonly Gap[], time: number): Gap | undefined =>
  gaps.filter(([, end]) => end > time).sort(([a], [b]) => a - b)[0]

/** Takes `due` out of its gap. The part before it has no time left if `due` is the next one. */
export function split(
  gaps: readonly Gap[],
  gap: Gap,
  due: number,
  isNext: boolean,
): readonly Gap[] {
  const others = gaps.filter((other) => other !== gap)
  const kept = isNext ? others : withGap(others, [gap[0], due])
  return [...kept, [due, gap[1]] as const].slice(-MAX_GAPS)
}
