import { requestControl } from '../additions/notes/controls.ts'
import type { Report } from '../additions/notes/reports.ts'
import { hasVote } from '../members.ts'
import type { State } from '../state.ts'
import type { Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { peerOf, updatePeer } from './peers.ts'
import type { Check } from './state/replay.ts'

/**
 * A database takes no fingerprint while it starts, so a voter can lack the one at which two others differ. A check gives all
 * of them a new one.
 */

/** The fingerprint at which this database differs, while no majority has taken a side. */
function tieIndex({ comparison: { difference }, config }: State): Index {
  const isTie = difference?.kind === 'fingerprint' && !difference.isOutvoted
  return isTie && !config.takesDigests ? difference.index : Infinity
}

/** The check at which this server compares its fingerprint. */
export const checkOfTie = (state: State): Check | undefined =>
  state.comparison.checks.findLast(({ index, manifest }) => manifest && index > tieIndex(state))

const fingerprintAt = (check: Check | undefined): string | undefined =>
  check?.manifest?.components.find(([name]) => name === 'fingerprint:')?.[1]

/** Lets a voter that has taken no side confirm this server at a check, and asks for one if they have none in common. */
export function breakTie(turn: Turn, from: NodeId, { manifest, applied }: Report): Turn {
  const { state } = turn
  const { agreed, conflict } = peerOf(state, from).fingerprints
  const isUndecided = conflict === undefined && agreed < tieIndex(state)
  if (tieIndex(state) === Infinity || !isUndecided || !hasVote(state.members, from)) return turn
  if (manifest === undefined) {
    const hasPassed = applied >= (checkOfTie(state)?.index ?? 0)
    return hasPassed ? requestControl(turn, { type: 'check', after: state.appliedIndex }) : turn
  }
  const own = fingerprintAt(state.comparison.checks.find(({ index }) => index === manifest.index))
  const isEqual = own !== undefined && own === fingerprintAt(manifest)
  return isEqual ? updatePeer(turn, from, { fingerprints: { agreed: manifest.index } }) : turn
}
