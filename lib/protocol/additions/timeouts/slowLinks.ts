import { NO_ROUND, type HeartbeatReply } from '../../messages.ts'
import { updateProgress } from '../../leader.ts'
import { leaderOf, progressOf } from '../../state.ts'
import type { Notice } from '../../storage.ts'
import { reply, update, type Turn } from '../../turn.ts'
import type { NodeId } from '../../types.ts'

/**
 * On a slow link, heartbeats and their replies wait behind a large message. Its receiver sees the bytes arrive, and tells the
 * sender so with a reply to no heartbeat. Both ends then postpone timeouts and resends. That confirms no entry, read or lease.
 */

/** A message between a leader and its follower is still arriving here. */
export function noteSending(turn: Turn, { source, code, peer }: Notice): Turn {
  if (code !== 'peer-sending' || source !== 'transport' || peer === undefined) return turn
  const { role, term } = turn.state
  const sign: HeartbeatReply = { type: 'heartbeatReply', term, round: NO_ROUND }
  if (role.type === 'leader' && progressOf(role, peer) !== undefined) {
    const heard = updateProgress(turn, peer, () => ({ contact: turn.at }))
    return reply(heard, peer, sign)
  }
  if (role.type !== 'follower' || role.leader !== peer) return turn
  const heard = update(turn, { role: { ...role, arrivingAt: turn.at } })
  return reply(postponeResend(heard, peer), peer, sign)
}

/** A message of this server is still arriving at `from`, so it is not lost. */
export function noteReceiving(turn: Turn, from: NodeId, { round }: HeartbeatReply): Turn {
  return round === NO_ROUND ? postponeResend(turn, from) : turn
}

function postponeResend(turn: Turn, peer: NodeId): Turn {
  const { role, forwarding } = turn.state
  if (leaderOf(turn.state) === peer)
    return update(turn, { forwarding: { ...forwarding, quietSince: turn.at } })
  if (role.type !== 'leader') return turn
  return updateProgress(turn, peer, ({ snapshotSend }) =>
    snapshotSend?.round === undefined
      ? {}
      : { snapshotSend: { ...snapshotSend, round: role.round, at: turn.at } },
  )
}
