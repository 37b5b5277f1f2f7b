import { pack } from '../batch.ts'
import { isBootstrapping } from '../identity/identity.ts'
import { appendProposal } from '../leader.ts'
import { encodeMark, type Mark } from '../marks.ts'
import { sendNote } from '../notes.ts'
import { leaderOf } from '../state.ts'
import type { Turn } from '../turn.ts'

/** Has the leader append a mark. The request may get lost or arrive twice. */
export function requestMark(turn: Turn, mark: Mark): Turn {
  const leader = leaderOf(turn.state)
  return leader === undefined || leader === turn.state.config.id
    ? appendMark(turn, mark)
    : sendNote(turn, leader, { type: 'mark', mark })
}

export function appendMark(turn: Turn, mark: Mark): Turn {
  const { role } = turn.state
  if (role.type !== 'leader' || isBootstrapping(turn.state)) return turn
  return appendProposal(turn, role, { kind: 'noop', count: 1, bytes: pack([encodeMark(mark)]) })[0]
}
