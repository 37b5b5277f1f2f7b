import { serversOf } from '../../members.ts'
import { sendNote } from '../notes/notes.ts'
import { isVoter, type State } from '../../state.ts'
import { update, type Turn } from '../../turn.ts'
import type { Millis, NodeId, Room } from '../../types.ts'
import { isStateless } from '../cluster/witnesses.ts'

// A server that is short of memory tells all others, because each has its own gate. No result depends on this.

/** A server repeats its report well within this time, so only its silence ends it. */
export const ROOM_LIFETIME: Millis = 3000

/** A witness has no state, so no refusal would help it. */
export function reportRoom(turn: Turn, room: Omit<Room, 'server'>): Turn {
  if (isStateless(turn.state)) return turn
  const own = { ...room, server: turn.state.config.id }
  return tellOthers(keep(turn, own), own)
}

/** Followers may not reach each other, so the leader passes on what they say. */
export function noteRoom(turn: Turn, from: NodeId, room: Room): Turn {
  const { config, role } = turn.state
  if (room.server === config.id || !isVoter(turn.state, room.server)) return turn
  const kept = keep(turn, forOthers(room))
  return role.type === 'leader' && from === room.server ? tellOthers(kept, room) : kept
}

function keep(turn: Turn, room: Room): Turn {
  const others = turn.state.rooms.filter(({ server }) => server !== room.server)
  return update(turn, { rooms: [...others, { ...room, until: turn.at + ROOM_LIFETIME }] })
}

const forOthers = ({ server, free, applied, shortage, isOwn }: Room): Room => ({
  server,
  free,
  applied,
  shortage,
  ...(isOwn === true && { isOwn }),
})

const tellOthers = (turn: Turn, room: Room): Turn =>
  serversOf(turn.state.members)
    .filter((id) => id !== turn.state.config.id && id !== room.server)
    .reduce((told, id) => sendNote(told, id, { type: 'room', ...forOthers(room) }), turn)

export const isFullOfOwnData = ({ rooms }: State, id: NodeId): boolean =>
  rooms.some(({ server, shortage, isOwn }) => server === id && shortage !== undefined && isOwn)

/** The oldest report is the first. */
export function forgetOldRooms(turn: Turn): Turn {
  const { rooms } = turn.state
  if (rooms.length === 0 || rooms[0]!.until > turn.at) return turn
  return update(turn, { rooms: rooms.filter(({ until }) => until > turn.at) })
}

/** The reports that hold at this time. */
export const roomsOfVoters = (state: State, at: Millis): readonly Room[] =>
  state.rooms.filter(({ server, until }) => until > at && isVoter(state, server))
