import { sendNote, type Removal } from '../notes/notes.ts'
import { serversOf } from '../../members.ts'
import { leaderOf, type State } from '../../state.ts'
import { update, type Turn } from '../../turn.ts'
import type { NodeId } from '../../types.ts'
import { isMember } from '../../configurations.ts'

/**
 * A leader stops sending to a removed server, perhaps before that server knows of its removal (thesis §4.2.3). So a server
 * without a leader asks the others. The answer informs the application, and changes nothing in the protocol.
 */

export const mayBeRemoved = (state: State): boolean =>
  leaderOf(state) === undefined &&
  state.cluster.removedAt === undefined &&
  state.log.lastIndex > 0 &&
  peersOf(state).length > 0

export const askMembership = (turn: Turn): Turn =>
  peersOf(turn.state).reduce((asked, id) => sendNote(asked, id, { type: 'membership' }), turn)

/** Only a server that is up to date answers, and only with a committed configuration. */
export function answerMembership(turn: Turn, from: NodeId): Turn {
  const { state } = turn
  const { members, commitIndex, role } = state
  const isCurrent = leaderOf(state) !== undefined && state.catchUp === 'done'
  if (!isCurrent || members.index > commitIndex || isMember([members], from)) return turn
  const leaderTerm = role.type === 'leader' ? state.term : 0
  return sendNote(turn, from, { type: 'removal', index: members.index, leaderTerm })
}

/** A configuration without this server may also be older than the one that added it. */
export function noteRemoval(turn: Turn, { index, leaderTerm }: Removal): Turn {
  const { configurations, config, log } = turn.state
  const own = configurations.findLast((members) => isMember([members], config.id))
  const isNewer = own === undefined ? leaderTerm >= log.lastTerm : index > own.index
  return isNewer && mayBeRemoved(turn.state)
    ? update(turn, { cluster: { removedAt: index } })
    : turn
}

const peersOf = ({ members, config }: State): readonly NodeId[] =>
  serversOf(members).filter((id) => id !== config.id)
