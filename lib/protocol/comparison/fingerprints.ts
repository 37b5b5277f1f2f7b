import { Diverged } from '../errors.ts'
import type { Digested, Fingerprint } from '../events.ts'
import type { StateFingerprint } from '../messages.ts'
import type { Fingerprints, State } from '../state.ts'
import { askForDigests, wantDigest } from './digests.ts'
import { peerOf, updatePeer } from './peers.ts'
import { askNow } from './poll.ts'
import { send, update, type Turn } from '../turn.ts'
import { EARLIER_START, type Finding } from './state/comparison.ts'
import { findDifference, firstOther, hashOfManifest, type Manifest } from './state/manifest.ts'
import { isUnchecked } from './state/replay.ts'
import type { Index, Millis, NodeId } from '../types.ts'

/**
 * Checks that all state machines have the same state. Each takes a fingerprint after the same entries: that of a reducer is
 * its digest. The leader sends its value to the followers, and a follower with another one asks all voters who is right.
 */

/** Fingerprints that a server keeps, for a leader whose state machine is slower. */
const MAX_TAKEN = 64

/** The leader repeats its latest fingerprint with every 16th heartbeat. */
const HEARTBEATS_PER_FINGERPRINT = 16

/** The value of a digest that has failed. */
const NONE = '(none)'

/** Is this a valid fingerprint: 1 to 64 visible ASCII characters? */
export const isFingerprint = (value: string): boolean => /^[!-~]{1,64}$/.test(value)

export function addDigest(
  before: Turn,
  { index, manifest, rest }: Digested & { rest: Millis },
): Turn {
  const { fingerprints } = before.state
  const wanted = fingerprints.wanted.filter((it) => it > index)
  const turn = update(before, { fingerprints: { ...fingerprints, wanted, rest } })
  const value = hashOfManifest(manifest) || NONE
  return sendLatest(addFingerprints(turn, [{ index, value, manifest }]))
}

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
  const others = fingerprints.taken.filter(({ index }) => index !== added[0]!.index)
  const taken = [...others, ...added].sort((a, b) => a.index - b.index).slice(-MAX_TAKEN)
  return update(compared, {
    fingerprints: { ...fingerprints, taken, toCompare: isPassed ? undefined : toCompare },
  })
}

/** The leader sends the fingerprint of its state after an entry. */
export function handleFingerprint(
  before: Turn,
  from: NodeId,
  { index, value }: StateFingerprint,
): Turn {
  const { role, appliedIndex, disk } = before.state
  if (role.type !== 'follower' || role.leader !== from || disk.hasWithheldEntries) return before
  const turn = wantDigest(before, index)
  const { fingerprints } = turn.state
  const expected = { index, value, from }
  const own = fingerprints.taken.find((taken) => taken.index === index)
  if (own !== undefined) return compare(turn, own, expected)
  const isComing = (at: Index): boolean => at > appliedIndex || fingerprints.wanted.includes(at)
  // A newer fingerprint does not replace one that waits. Otherwise a server that is always behind would never compare.
  if (!isComing(index) || isComing(fingerprints.toCompare?.index ?? 0)) return turn
  return update(turn, { fingerprints: { ...fingerprints, toCompare: expected } })
}

function compare(
  turn: Turn,
  own: Fingerprint,
  expected: NonNullable<Fingerprints['toCompare']>,
): Turn {
  const { state, at } = turn
  const { from, value } = expected
  const { takesDigests = false, compares } = state.config
  if (own.value === value && (takesDigests || !state.comparison.isAlert)) return turn
  if (compares !== true) throw new Diverged(own.index, own.value, value, from)
  // The check of the start compares.
  if (isUnchecked(state.comparison.replay)) return turn
  const alerted = update(turn, { comparison: { isAlert: true } })
  // The message has no manifest. The answer to a question brings it.
  if (takesDigests) return askNow(alerted, 'running')
  const fingerprint = { index: own.index, value }
  const found = compareFingerprints(peerOf(state, from).fingerprints, [own], { fingerprint }, at)
  return updatePeer(alerted, from, { fingerprints: found })
}

/** What a report has of its sender's fingerprints. */
interface Reported {
  readonly fingerprint: Fingerprint | undefined
  readonly earlier?: readonly Fingerprint[] | undefined
}

export function reportFingerprints({ fingerprints: { taken } }: State, upTo: Index): Reported {
  const at = Math.max(
    0,
    taken.findLastIndex(({ index }) => index <= upTo),
  )
  const earlier = taken.slice(Math.max(0, at - 8), at).map(({ index, value }) => ({ index, value }))
  return { fingerprint: taken[at], earlier: taken[at] && earlier }
}

/** Compares the fingerprint of a peer with this server's own at the same entry. */
export function compareFingerprints(
  known: Finding,
  taken: readonly Fingerprint[],
  { fingerprint: theirs, earlier = [] }: Reported,
  at: Millis,
): Finding {
  const ours = taken.find(({ index }) => index === theirs?.index)
  if (!ours || !theirs || ours.index < (known.conflict?.index ?? known.agreed)) return known
  const before = isFromEarlierStart(known)
    ? { ...known, conflict: { ...known.conflict!, foundAt: at } }
    : known
  const [{ index, manifest: own }, { manifest: other }] = [ours, theirs]
  const difference = own && other && findDifference(own, other)
  // A digest that has failed, or that hooks may explain, shows nothing.
  if (difference?.isCertain === false || !own !== !other || ours.value === NONE) return before
  if (own ? !difference : ours.value === theirs.value)
    return { agreed: index, ...(own && lackedBy(other!, own)) }
  const isEqual = (it: Fingerprint) =>
    taken.some((own) => own.index === it.index && own.value === it.value)
  const lastEqual = earlier.findLast(isEqual)?.index ?? 0
  // The values of a reducer depend on its code, so an earlier one proves no difference.
  const suspects = own ? [] : earlier.filter((it) => it.index > lastEqual)
  const values = firstShared(taken, [...suspects, theirs])
  const agreed = Math.min(before.agreed, values.index - 1)
  if (before.conflict && before.conflict.index <= values.index) return { ...before, agreed }
  const after = Math.max(agreed, lastEqual)
  const foundAt = before.conflict?.foundAt ?? at
  const conflict = { ...values, ...(difference && { where: difference.where, after }), foundAt }
  const [component] = (own && firstOther(own.components, other!.components)) ?? []
  return { agreed, conflict, ...(component !== undefined && { component }) }
}

/** A conflict lies as early as possible, because a third voter may lack the later fingerprints, and could not break the tie there. */
function firstShared(taken: readonly Fingerprint[], theirs: readonly Fingerprint[]) {
  const ownAt = (index: Index) => taken.find((it) => it.index === index)
  const { index, value: other } = theirs.find((it) => ownAt(it.index))!
  return { kind: 'fingerprint', index, own: ownAt(index)!.value, other } as const
}

/** No digest has confirmed this conflict since the start. */
export const isFromEarlierStart = ({ conflict }: Finding): boolean =>
  conflict?.where !== undefined && conflict.foundAt === EARLIER_START

/** A peer can confirm only the components that it has. */
function lackedBy(other: Manifest, own: Manifest): Pick<Finding, 'lacks'> {
  const names = new Set(other.components.map(([name]) => name))
  const lacks = own.components.map(([name]) => name).filter((name) => !names.has(name))
  return lacks.length > 0 ? { lacks } : {}
}

/** Runs with each heartbeat of the leader. */
export function sendFingerprint(turn: Turn): Turn {
  const { role } = turn.state
  if (role.type !== 'leader') return turn
  return askForDigests(role.round % HEARTBEATS_PER_FINGERPRINT === 0 ? sendLatest(turn) : turn)
}

function sendLatest(turn: Turn): Turn {
  const { fingerprints, role, term, config, comparison } = turn.state
  const latest = fingerprints.taken.at(-1)
  // A mismatch alarms the followers, so a leader that may be wrong keeps quiet.
  if (latest === undefined || role.type !== 'leader' || comparison.difference) return turn
  const { index, value } = latest
  return role.progress.reduce(
    (sent, { id }) =>
      id === config.id ? sent : send(sent, id, { type: 'fingerprint', term, index, value }),
    turn,
  )
}
