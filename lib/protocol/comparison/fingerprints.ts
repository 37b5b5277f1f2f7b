import { Diverged } from '../errors.ts'
import type { Fingerprint } from '../events.ts'
import type { StateFingerprint } from '../messages.ts'
import type { Fingerprints } from '../state.ts'
import { peerOf, updatePeer } from './peers.ts'
import { send, update, type Turn } from '../turn.ts'
import type { Finding, Peer } from './state/comparison.ts'
import { firstOther } from './state/manifest.ts'
import { isUnchecked } from './state/replay.ts'
import type { Millis, NodeId } from '../types.ts'

/**
 * Checks that all state machines have the same state. Each takes a fingerprint after the same entries. The leader sends its latest
 * one to the followers, and a follower with another value asks all voters who is right.
 */

/** Fingerprints that a server keeps, for a leader whose state machine is slower. */
const MAX_TAKEN = 64

/** The leader sends its latest fingerprint with every 16th heartbeat. */
const HEARTBEATS_PER_FINGERPRINT = 16

/** Is this a valid fingerprint: 1 to 64 visible ASCII characters? */
export const isFingerprint = (value: string): boolean => /^[!-~]{1,64}$/.test(value)

/** The state machine has taken fingerprints. */
export function addFingerprints(turn: Turn, added: readonly Fingerprint[]): Turn {
  const { fingerprints, disk } = turn.state
  // A witness has no state.
  if (disk.hasWithheldEntries) return turn
  const { toCompare } = fingerprints
  const own = added.find(({ index }) => index === toCompare?.index)
  const compared =
    toCompare === undefined || own === undefined ? turn : compare(turn, own, toCompare)
  const isPassed = toCompare !== undefined && toCompare.index <= added.at(-1)!.index
  return update(compared, {
    fingerprints: {
      taken: [...fingerprints.taken, ...added].slice(-MAX_TAKEN),
      toCompare: isPassed ? undefined : toCompare,
    },
  })
}

/** The leader sends the fingerprint of its state after an entry. */
export function handleFingerprint(
  turn: Turn,
  from: NodeId,
  { index, value }: StateFingerprint,
): Turn {
  const { role, fingerprints, appliedIndex, disk } = turn.state
  if (role.type !== 'follower' || role.leader !== from || disk.hasWithheldEntries) return turn
  const expected = { index, value, from }
  const own = fingerprints.taken.find((taken) => taken.index === index)
  if (own !== undefined) return compare(turn, own, expected)
  // A newer fingerprint does not replace one that waits. Otherwise a server that is always behind would never compare.
  if (index <= appliedIndex || fingerprints.toCompare !== undefined) return turn
  return update(turn, { fingerprints: { ...fingerprints, toCompare: expected } })
}

function compare(
  turn: Turn,
  own: Fingerprint,
  expected: NonNullable<Fingerprints['toCompare']>,
): Turn {
  const { state, at } = turn
  const { from, value } = expected
  if (own.value === value && !state.comparison.isAlert) return turn
  if (state.config.compares !== true) throw new Diverged(own.index, own.value, value, from)
  // The check of the start compares, and also learns whether the leader has components.
  if (isUnchecked(state.comparison.replay)) return turn
  // The message has no components. The answer to a question brings them.
  const other = { index: own.index, value }
  const fingerprints = compareFingerprints(peerOf(state, from), [own], other, at)
  return update(updatePeer(turn, from, { fingerprints }), { comparison: { isAlert: true } })
}

/** Compares the fingerprint of a peer with this server's own at the same entry. */
export function compareFingerprints(
  { fingerprints: before }: Peer,
  taken: readonly Fingerprint[],
  theirs: Fingerprint,
  at: Millis,
): Finding {
  const { index } = theirs
  const ours = taken.find((fingerprint) => fingerprint.index === index)
  if (ours === undefined || index < (before.conflict?.index ?? before.agreed)) return before
  const values = valuesToCompare(ours, theirs)
  if (values === undefined) return before
  const [own, other, component] = values
  if (own === other) return { agreed: index, ...lackedBy(theirs, ours) }
  const agreed = Math.min(before.agreed, index - 1)
  if (before.conflict) return { ...before, agreed }
  const conflict = { kind: 'fingerprint', index, own, other, foundAt: at } as const
  return { agreed, conflict, ...(component !== undefined && { component }) }
}

/** A peer can confirm only the components that it has. An empty table equals an absent one. */
function lackedBy({ components }: Fingerprint, own: Fingerprint): Pick<Finding, 'lacks'> {
  const names = new Set(components?.map(([name]) => name))
  const lacks = (components && own.components ? own.components : [])
    .filter(([name, value]) => !names.has(name) && !(name.startsWith('tables:') && value === '0'))
    .map(([name]) => name)
  return lacks.length > 0 ? { lacks } : {}
}

/** A `value` also changes with the code, so it counts only where there is nothing better. */
function valuesToCompare(
  own: Fingerprint,
  other: Fingerprint,
): readonly [own: string, other: string, component?: string | undefined] | undefined {
  if (own.components && other.components) {
    const [name, ours = '', theirs = ''] = firstOther(own.components, other.components) ?? []
    return [ours, theirs, name]
  }
  const hasBetter = own.components ?? other.components
  return hasBetter && own.value !== other.value ? undefined : [own.value, other.value]
}

/** Runs with each heartbeat of the leader. */
export function sendFingerprint(turn: Turn): Turn {
  const { fingerprints, role, term, config } = turn.state
  const latest = fingerprints.taken.at(-1)
  if (latest === undefined || role.type !== 'leader') return turn
  if (role.round % HEARTBEATS_PER_FINGERPRINT !== 0) return turn
  // A mismatch alarms the followers, so a leader that may be wrong keeps quiet.
  if (turn.state.comparison.difference !== undefined) return turn
  const { index, value } = latest
  return role.progress.reduce(
    (sent, { id }) =>
      id === config.id ? sent : send(sent, id, { type: 'fingerprint', term, index, value }),
    turn,
  )
}
