import { pack, type Batch } from '../batch.ts'
import type { Position } from '../types.ts'
import { controlIn, textIn } from './control.ts'

/**
 * Time and chance that a leader has written into the log. A stamp is an empty entry with a payload, and counts for the
 * following entries of its term.
 */
export interface Stamp {
  /** The leader's wall clock, in whole milliseconds since 1970. A machine gets it only with `clock: true`. */
  readonly now: number
  /** 32 random hex digits. Many entries have the same, so mix them with the index. */
  readonly seed: string
}

const PATTERN = /^\{"now":(\d+),"seed":"([0-9a-f]{32})"\}$/
const encoder = new TextEncoder()

export function stampEntry({ index, term }: Position, { now, seed }: Stamp): Batch {
  const bytes = pack([encoder.encode(`{"now":${now},"seed":"${seed}"}`)])
  return { index, term, kind: 'noop', count: 1, bytes }
}

export const isStamp = (batch: Pick<Batch, 'kind' | 'bytes'>): boolean =>
  controlIn(batch) === 'stamp'

export function stampIn(batch: Batch): Stamp | undefined {
  if (!isStamp(batch)) return undefined
  const [, now, seed] = PATTERN.exec(textIn(batch, 'stamp')) ?? []
  return seed === undefined ? undefined : { now: Number(now), seed }
}
