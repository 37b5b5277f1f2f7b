import { LATEST_LEVEL } from '../additions/levels/levels.ts'
import { fullMembers } from '../members.ts'
import { sendNote } from '../additions/notes/notes.ts'
import { leaderOf, type State } from '../state.ts'
import { peerOf } from './peers.ts'
import type { Comparison, Poll } from './state/comparison.ts'
import type { Check } from './state/replay.ts'
import { checkOfTie } from './ties.ts'
import { update, type Turn } from '../turn.ts'
import type { Millis, NodeId } from '../types.ts'

/** The one way to ask the peers. Heartbeats make enough turns, so a poll needs no timer. */

type Name = keyof Comparison['polls']

/** A peer that is silent for so long counts as down. */
export const ANSWER_MS = 2_000
const ASK_AGAIN_MS = 100

export function setPoll(turn: Turn, name: Name, change: Partial<Poll>): Turn {
  const { polls } = turn.state.comparison
  return update(turn, {
    comparison: { polls: { ...polls, [name]: { ...polls[name], ...change } } },
  })
}

export const beginPoll = (turn: Turn, name: Name): Turn =>
  setPoll(turn, name, { since: turn.at, askedAt: -Infinity })

export const askNow = (turn: Turn, name: Name): Turn => setPoll(turn, name, { askedAt: -Infinity })

export const waited = ({ state, at }: Turn, name: Name): Millis =>
  at - state.comparison.polls[name]!.since

export const isDue = ({ state, at }: Turn, name: Name, pause = ASK_AGAIN_MS): boolean =>
  at - state.comparison.polls[name]!.askedAt >= pause

/** Silence says nothing about the peers while this server is cut off, so their time begins anew. */
export function awaitContact(turn: Turn, name: Name): Turn {
  const { state, at } = turn
  const isHeard =
    leaderOf(state) !== undefined && at - state.lastContact <= state.config.electionTimeoutMax
  return isHeard || state.role.type === 'leader' ? turn : setPoll(turn, name, { since: at })
}

/** Asks these peers, unless this poll has just done so. */
export const poll = (turn: Turn, name: Name, ids: readonly NodeId[]): Turn =>
  isDue(turn, name) ? ask(setPoll(turn, name, { askedAt: turn.at }), ids) : turn

export const ask = (turn: Turn, ids: readonly NodeId[]): Turn =>
  ids.filter((id) => id !== turn.state.config.id).reduce(askPeer, turn)

function askPeer(turn: Turn, id: NodeId): Turn {
  const { config, comparison, appliedIndex, fingerprints } = turn.state
  return sendNote(turn, id, {
    type: 'question',
    askedAt: turn.at,
    version: config.machineVersion ?? 0,
    isAlert: comparison.isAlert,
    after: comparison.replay.doubts.length > 0 ? 0 : peerOf(turn.state, id).outcomes.agreed,
    applied: appliedIndex,
    // A restart can cost a database its latest fingerprint, which it then could not compare.
    fingerprinted: fingerprints.taken.at(-1)?.index,
    level: LATEST_LEVEL,
    checked: (ownCheck(turn.state) ?? checkOfTie(turn.state))?.index,
  })
}

/** The check at which a starting server compares its state. */
export const ownCheck = ({ comparison: { replay, checks } }: State): Check | undefined =>
  checks.find(({ index, manifest }) => manifest && index > (replay.start?.after ?? Infinity))

/** The peers whose latest report came from a state that they show to readers. */
export const servingPeers = (state: State): readonly NodeId[] =>
  fullMembers(state.members).filter((id) => peerOf(state, id).report?.isServing)
