import { pack } from '../batch.ts'
import { isBootstrapping } from '../identity/identity.ts'
import { appendProposal } from '../leader.ts'
import { termAt } from '../log.ts'
import { leaderOf, type State } from '../state.ts'
import { update, type Turn } from '../turn.ts'
import type { NodeId } from '../types.ts'
import { encodeUpgrade, versionOfSeal } from './upgrades.ts'
import { fullMembers, peerOf } from '../comparison/judge.ts'
import { sendNote } from '../notes.ts'

/** The time that the members of a new cluster have to start, after its first leader did. */
const START_MS = 5_000

/** Has the leader append the seal. The request may get lost, and a leader of version 0.2 ignores it. */
export function requestSeal(turn: Turn, level: number): Turn {
  const leader = leaderOf(turn.state)
  return leader === undefined || leader === turn.state.config.id
    ? appendSeal(turn, level)
    : sendNote(turn, leader, { type: 'seal', level })
}

/** Does nothing while the seal could stop a member. */
export function appendSeal(turn: Turn, level: number): Turn {
  const { role, term, members, comparison, log } = turn.state
  if (role.type !== 'leader' || isBootstrapping(turn.state)) return turn
  if (comparison.sealed?.term === term && comparison.sealed.level >= level) return turn
  if (fullMembers(members).some((id) => mayBeOld(turn, id, level))) return turn
  const bytes = pack([encodeUpgrade(versionOfSeal(level))])
  const [next] = appendProposal(turn, role, { kind: 'noop', count: 1, bytes })
  const isAppended = next.state.log.lastIndex > log.lastIndex
  return isAppended ? update(next, { comparison: { sealed: { term, level } } }) : next
}

/** The highest seal that a peer is known to pass. Servers of 0.2 name no version, and those of 101af34 no seal. */
export function sealOfPeer(state: State, id: NodeId): number {
  const { version, seal = 1 } = peerOf(state, id)
  return version === undefined ? 0 : seal
}

/** Only the first leader can know that a member has never run. */
function mayBeOld({ state, at }: Turn, id: NodeId, level: number): boolean {
  const { config, role, log, term, disk } = state
  if (id === config.id || sealOfPeer(state, id) >= level) return false
  const progress = role.type === 'leader' ? role.progress.find((it) => it.id === id) : undefined
  const hasNeverRun = termAt(log, 1) === term && progress?.match === 0 && progress.round === 0
  return !hasNeverRun || at - disk.loadedAt < START_MS
}
