/** A span of the wall clock in which nothing could run. */
export interface Outage {
  readonly from: number
  readonly to: number
}

/** The least `missedAfter`. */
export const MIN_OUTAGE = 100
const MAX_OUTAGES = 8

/** Each schedule has its own `missedAfter`, so an outage stays until a longer one follows. Outages that overlap become one. */
export function withOutage<T extends Outage>(outages: readonly T[], outage: T): readonly T[] {
  const { to } = outage
  const joined = outages.filter((it) => it.to > outage.from && it.to <= to)
  const from = Math.min(outage.from, ...joined.map((it) => it.from))
  if (to - from < MIN_OUTAGE) return outages
  const kept = outages.filter((it) => it.to > to || it.to - it.from > to - from)
  return [...kept.slice(0, MAX_OUTAGES - 1), { ...outage, from }]
}
