// Tells memory that stays above a level from a peak that passes.
import type { Index, Millis } from '../../lib/protocol/types.ts'

/** What a collection of garbage has left. */
export interface Alive {
  /** Of the level: from 1 on, the memory is above it. */
  readonly share: number
  readonly at: Millis
  readonly applied: Index
}

export interface Mark {
  readonly isPassed: boolean
  /** The first of the collections in a row that have found the memory above the level. */
  readonly above?: Alive
}

export const BELOW: Mark = { isPassed: false }

/** A peak ends within this time. */
const PEAK_MS = 5000
/** Memory that grows by this share of the level while commands are applied will not wait for that. */
const GROWTH = 0.01
/** A passed mark holds down to this share of its level, so that it does not change with each write. */
export const RELEASE = 0.97

export function markAfter(mark: Mark, alive: Alive): Mark {
  if (mark.isPassed) return alive.share < RELEASE ? BELOW : mark
  if (alive.share < 1) return BELOW
  const { above = alive } = mark
  const hasGrown = alive.share >= above.share + GROWTH && alive.applied > above.applied
  return { isPassed: hasGrown || alive.at >= above.at + PEAK_MS, above }
}
