import { NO_ROUND } from '../../lib/protocol/messages.ts'
import type { Role } from '../../lib/protocol/state.ts'
import type { NodeId, Term } from '../../lib/protocol/types.ts'
import type { Waypoint } from './explore.ts'

/** The server leads in this term. */
export const leads = (id: NodeId, term: Term): Waypoint => hasRole(id, 'leader', term)

export function hasRole(id: NodeId, role: Role['type'], term: Term): Waypoint {
  return ({ servers }) =>
    servers.some(
      ({ server: { id: name, state } }) =>
        name === id && state.role.type === role && state.term === term,
    )
}

export function commits(id: NodeId, index: number): Waypoint {
  return ({ servers }) =>
    servers.some(({ server }) => server.id === id && server.state.commitIndex >= index)
}

export function holds(id: NodeId, index: number): Waypoint {
  return ({ servers }) =>
    servers.some(({ server }) => server.id === id && server.state.log.lastIndex >= index)
}

export function both(first: Waypoint, second: Waypoint): Waypoint {
  return (cluster) => first(cluster) && second(cluster)
}

/** An acknowledgement is in flight. */
export const isAcknowledged: Waypoint = ({ messages }) =>
  messages.some(({ envelope }) => envelope.message.type === 'appended')

/** The first server, the only leader so far, has lost its log. */
export const hasForgotten: Waypoint = ({ servers }) => servers[0]?.server.state.log.lastIndex === 0

/** A heartbeat that only announces a commit is in flight. */
export const announcesCommit: Waypoint = ({ messages }) =>
  messages.some(
    ({ envelope: { message } }) =>
      message.type === 'heartbeat' && message.round === NO_ROUND && message.commit > 0,
  )

/** A follower has committed an entry of its leader's term, and that leader has not. */
export const commitsEarly: Waypoint = ({ servers }) =>
  servers.some(({ server: { state: leader } }) =>
    servers.some(
      ({ server: { state: follower } }) =>
        leader.role.type === 'leader' &&
        follower.term === leader.term &&
        follower.commitIndex > leader.commitIndex &&
        follower.commitIndex >= leader.role.noopIndex,
    ),
  )

/** A leader has confirmed a follower's read before its first round of heartbeats. */
export const confirmsReadWithoutRound: Waypoint = ({ servers, messages }) =>
  messages.some(
    ({ envelope: { from, message } }) =>
      message.type === 'readIndexReply' &&
      servers.some(
        ({ server: { id, state } }) =>
          id === from &&
          state.term === message.term &&
          state.role.type === 'leader' &&
          state.role.round === NO_ROUND,
      ),
  )
