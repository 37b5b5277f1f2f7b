import type { State } from '../state.ts'
import { update, type Turn } from '../turn.ts'
import type { NodeId } from '../types.ts'
import { UNKNOWN_PEER, type Peer } from './state/comparison.ts'

/** What this server knows about the state machine of another one. */
export const peerOf = ({ comparison }: State, id: NodeId): Peer =>
  comparison.peers.get(id) ?? UNKNOWN_PEER

export function updatePeer(turn: Turn, id: NodeId, change: Partial<Peer>): Turn {
  const { state } = turn
  const peers = new Map(state.comparison.peers).set(id, { ...peerOf(state, id), ...change })
  return update(turn, { comparison: { peers } })
}
