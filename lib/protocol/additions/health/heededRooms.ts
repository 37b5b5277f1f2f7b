import { isQuorum } from '../../quorum.ts'
import type { Members, NodeId, Room } from '../../types.ts'

/**
 * The reports that hold the cluster back. No refusal frees an application's own memory, so the cluster disregards the
 * servers that are short for that reason, as long as the others are a quorum.
 */
export function heededRooms(members: Members, rooms: readonly Room[]): readonly Room[] {
  if (!rooms.some(({ isOwn }) => isOwn)) return rooms
  const spared: NodeId[] = []
  for (const { server, shortage } of rooms.filter(({ isOwn }) => isOwn).sort(fullestFirst)) {
    if (isQuorum(members, (id) => id !== server && !spared.includes(id))) spared.push(server)
    else if (shortage !== undefined) return rooms
  }
  return rooms.filter(({ server }) => !spared.includes(server))
}

const fullestFirst = (a: Room, b: Room): number =>
  Number(b.shortage !== undefined) - Number(a.shortage !== undefined) || a.free - b.free
