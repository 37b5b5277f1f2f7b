// Tells memory that stays above a level from a peak that passes.
import type { Millis } from '../../lib/protocol/types.ts'

/** What a collection of garbage has left. */
export interface Alive {
  /** Of the level: from 1 on, the memory is above it. */
  readonly share: number
  /** The part of `share` that the node's own data explains. */
  readonly held: number
  /** The heap is so close to its end that any growth counts. */
  readonly isCritical: boolean
  readonly at: Millis
}

export interface Mark {
  readonly isPassed: boolean
  /** Since its start, nothing has shown that the server is below the level. */
  readonly isFromStart?: boolean | undefined
  /** The first of the collections in a row that have found the memory above the level. */
  readonly above?: Alive
  /** The memory has gone on rising since `above`, and nothing shows yet whether that lasts. */
  readonly isClimbing?: boolean
}

export const BELOW: Mark = { isPassed: false }
export const UNKNOWN: Mark = { isPassed: false, isFromStart: true }

/** A peak ends within this time. */
const PEAK_MS = 5000
/** If the node's own data makes the memory grow by this share of the level, the mark is passed before `PEAK_MS` is up. */
const GROWTH = 0.01
/** The share of the level that memory of an unknown owner may add while `PEAK_MS` runs. */
const CLIMB = 0.03
/**
 * The memory counts as filled by the node's data if a census finds this share of it there. The share is low because a
 * census can miss half of the data, and code takes memory too.
 */
export const MOSTLY = 1 / 4
/** A passed mark holds down to this share of its level, so that it does not change with each write. */
export const RELEASE = 0.97

export function markAfter(mark: Mark, alive: Alive): Mark {
  if (mark.isPassed) return alive.share < RELEASE ? BELOW : mark
  if (alive.share < 1) return BELOW
  // Otherwise each restart of a full server would let it grow a little more.
  if (mark.isFromStart === true && alive.held >= MOSTLY) return { isPassed: true }
  const { above = alive } = mark
  const isOwn = alive.isCritical || alive.held >= above.held + GROWTH / 4
  const hasGrown = isOwn && alive.share >= above.share + GROWTH
  if (hasGrown || alive.at >= above.at + PEAK_MS) return { isPassed: true }
  return { ...mark, above, isClimbing: alive.share >= above.share + CLIMB }
}
