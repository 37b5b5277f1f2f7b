import type { Kind } from './kinds.ts'

/** Counts the faults of one kind. */
export interface Count {
  /** Faults that were started. */
  readonly started: number
  /** Faults that had an effect. */
  readonly effective: number
  /** All effects, in the unit of the kind. */
  readonly effects: number
}

/** Counts of all faults of a run. */
export type Tally = Readonly<Partial<Record<Kind, Count>>>

export const emptyTally = (kinds: readonly Kind[]): Tally =>
  Object.fromEntries(kinds.map((kind) => [kind, { started: 0, effective: 0, effects: 0 }]))

export function count(tally: Tally, kind: Kind, effects: number): Tally {
  return sum(tally, { [kind]: { started: 1, effective: effects > 0 ? 1 : 0, effects } })
}

export function sum(left: Tally, right: Tally): Tally {
  const both = { ...left }
  for (const [name, { started, effective, effects }] of Object.entries(right)) {
    const kind = name as Kind
    const before = both[kind] ?? { started: 0, effective: 0, effects: 0 }
    both[kind] = {
      started: before.started + started,
      effective: before.effective + effective,
      effects: before.effects + effects,
    }
  }
  return both
}
