import type { StateHash } from '../state/comparison.ts'
import type { NodeId } from '../types.ts'

/** The hash of one server's database. */
export interface Testimony extends Pick<StateHash, 'value' | 'source'> {
  readonly id: NodeId
}

export interface Verdict {
  /** Another witness has the same data. */
  readonly isConfirmed: boolean
  /** This server stands alone against two witnesses that agree. */
  readonly isOutvoted: boolean
  /** The servers with other data, without those that are outvoted and repair themselves. */
  readonly others: readonly NodeId[]
}

export function verdictOn(own: Testimony, peers: readonly Testimony[]): Verdict {
  const all = [own, ...peers]
  const support = ({ value }: Testimony) => countWitnesses(all.filter((it) => it.value === value))
  const others = peers.filter(({ value }) => value !== own.value)
  const isConfirmed = support(own) > 1
  return {
    isConfirmed,
    isOutvoted: !isConfirmed && others.some((other) => support(other) > 1),
    others: others.filter((other) => !isConfirmed || support(other) > 1).map(({ id }) => id),
  }
}

/** A database and its copies are one witness, because a copy has the damage of its source. */
function countWitnesses(equal: readonly Testimony[]): number {
  const originals = equal.filter(({ source }) => !equal.some(({ id }) => id === source))
  return new Set(originals.map(({ id, source }) => source ?? id)).size
}
