import type { Fingerprint } from '../events.ts'
import type { Index, Millis } from '../types.ts'
import { firstMismatch, outcomesAfter, type Outcomes } from './outcomes.ts'
import type { Conflict, Finding } from './state.ts'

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
  const known = before.offset?.since === other.since ? before.offset.value : distance
  const offset = { since: other.since, value: own.since === other.since ? 0 : known }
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

/** Compares the fingerprint of a peer with this server's own at the same entry. */
export function compareFingerprints(
  before: Finding,
  taken: readonly Fingerprint[],
  { index, value: other }: Fingerprint,
  at: Millis,
): Finding {
  const own = taken.find((fingerprint) => fingerprint.index === index)?.value
  if (own === undefined || index < (before.conflict?.index ?? before.agreed)) return before
  if (own === other) return { agreed: index }
  return {
    agreed: Math.min(before.agreed, index - 1),
    conflict: before.conflict ?? { kind: 'fingerprint', index, own, other, foundAt: at },
  }
}
