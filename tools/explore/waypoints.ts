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
