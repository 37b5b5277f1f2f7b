import type { Index, Millis } from '../types.ts'
import { firstChanged } from '../entries/upgrades.ts'
import type { Changes } from './state/changes.ts'
import { firstMismatch, outcomesAfter, type Outcomes } from './state/outcomes.ts'
import type { Conflict, Finding } from './state/comparison.ts'

/** Compares the outcomes of two servers that have both applied entry `last`. */
export function compareOutcomes(
  before: Finding,
  sides: readonly [own: Outcomes, other: Outcomes],
  last: Index,
  at: Millis,
): Finding {
  const base = Math.max(sides[0].base, sides[1].base)
  // A server that replays its log has not reached the entries in question yet.
  if (last < Math.max(base, before.conflict?.index ?? 0)) return before
  const [own, other] = [outcomesAfter(sides[0], base), outcomesAfter(sides[1], base)]
  const distance = (own.digest - other.digest) >>> 0
  const offset = offsetOf(before, own.since, other.since, distance)
  const foundAt = before.conflict?.foundAt ?? at
  if (distance !== offset.value) {
    // The past has changed. The next question asks for the whole list, which may name the entry.
    if (before.agreed >= base) return { agreed: 0, offset, conflict: before.conflict }
    const digests = { own: String(own.digest), other: String(other.digest) }
    const conflict: Conflict = { kind: 'digest', index: base, ...digests, foundAt }
    return { ...before, offset, conflict: before.conflict ?? conflict }
  }
  const index = firstMismatch(own.failed, other.failed)
  if (index > last) return { agreed: Math.max(before.agreed, last), offset }
  const outcomes = { own: outcomeAt(own, index), other: outcomeAt(other, index) }
  return { agreed: index - 1, offset, conflict: { kind: 'outcome', index, ...outcomes, foundAt } }
}

const outcomeAt = ({ failed }: Outcomes, index: Index): string =>
  failed.includes(index) ? 'failed' : 'succeeded'

/** Compares two databases at the last entry where both have a sum. `last` is an entry that both have applied. */
export function compareChanges(
  before: Finding,
  [own, other]: readonly [Changes, Changes],
  last: Index,
  foundAt: Millis,
): Finding {
  const differs = (found: Omit<Conflict, 'foundAt'>): Finding => {
    const conflict = before.conflict ?? { ...found, foundAt }
    return { ...before, agreed: Math.min(before.agreed, conflict.index - 1), conflict }
  }
  const version = firstChanged(own.versionHashes, other.versionHashes)
  if (version !== undefined) {
    const name = ({ versionHashes }: Changes) => `${version} (${versionHashes[version - 1]!})`
    const index = Math.max(1, last)
    return differs({ kind: 'migration', index, own: name(own), other: name(other) })
  }
  // A machine without `changes` has only its upgrades to compare.
  if (own.latest.length + other.latest.length === 0) return { agreed: last }
  const [ownSums, otherSums] = [sumsOf(own), sumsOf(other)]
  const index = Math.max(...[...otherSums.keys()].filter((at) => ownSums.has(at)))
  if (index < (before.conflict?.index ?? before.agreed)) return before
  const [ownSum, otherSum] = [ownSums.get(index)!, otherSums.get(index)!]
  const distance = (ownSum - otherSum) >>> 0
  const offset = offsetOf(before, own.since, other.since, distance)
  if (distance === offset.value) return { agreed: index, offset }
  return differs({ kind: 'changes', index, own: String(ownSum), other: String(otherSum) })
}

const sumsOf = ({ regular, latest }: Changes) => new Map([...regular, ...latest])

/** Two sums that begin at different entries keep the distance that they had when they were first compared. */
function offsetOf({ offset }: Finding, own: Index, since: Index, distance: number) {
  const isKnown = offset?.since === since && (offset.own ?? own) === own
  return { since, own, value: own === since ? 0 : isKnown ? offset.value : distance }
}
