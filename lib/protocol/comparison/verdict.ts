import type { StateHash } from './state/manifest.ts'
import type { NodeId } from '../types.ts'

/** Judges the database of one server by the hashes of all. */
export function verdictOn(own: StateHash, hashes: ReadonlyMap<NodeId, StateHash>) {
  const isConfirmed = ({ value }: StateHash): boolean => {
    const equal = new Map([...hashes].filter(([, hash]) => hash.value === value))
    // A copy has the damage of its source, so the two count as one.
    const originals = [...equal].filter(([, { source }]) => !source || !equal.has(source))
    return new Set(originals.map(([id, { source }]) => source ?? id)).size > 1
  }
  const others = [...hashes].filter(([, { value }]) => value !== own.value)
  return {
    /** An independent database has the same data. */
    isConfirmed: isConfirmed(own),
    /** It stands alone against two independent ones that agree. */
    isOutvoted: !isConfirmed(own) && others.some(([, hash]) => isConfirmed(hash)),
    /** The servers with other data, without those that are outvoted and repair themselves. */
    others: others.filter(([, hash]) => !isConfirmed(own) || isConfirmed(hash)).map(([id]) => id),
  }
}
