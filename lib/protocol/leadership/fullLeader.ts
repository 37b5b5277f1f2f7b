import { isFullOfOwnData } from '../additions/health/room.ts'
import { isStuck } from '../additions/health/stuckDisk.ts'
import { hasSoundState } from '../holds.ts'
import { update, type Turn } from '../turn.ts'
import { transferToAny } from './transfer.ts'

/** A transfer that fails holds up all proposals, so the next one waits for this many of the longest election timeouts. */
const RETRY_TIMEOUTS = 10

/** Runs at the end of a leader's turn. If its application fills its memory, the cluster goes on, and it may die of that. */
export function transferIfFull(turn: Turn): Turn {
  const { state, at } = turn
  const { role, config, rooms, commitIndex, lastLed } = state
  if (rooms.length === 0 || role.type !== 'leader' || !isFullOfOwnData(state, config.id))
    return turn
  if (role.transfer !== undefined || role.pendingChange !== undefined) return turn
  const triedAt = lastLed.priorityTransfer?.at ?? -Infinity
  if (at - triedAt < RETRY_TIMEOUTS * config.electionTimeoutMax) return turn
  const able = role.progress
    .filter((peer) => peer.match >= commitIndex && !isStuck(peer))
    .map(({ id }) => id)
    .filter((id) => hasSoundState(state, id))
    .filter((id) => !rooms.some(({ server, shortage }) => server === id && shortage))
  const begun = transferToAny(turn, able)
  const { role: next } = begun.state
  if (next.type !== 'leader' || next.transfer === undefined) return begun
  return update(begun, { lastLed: { priorityTransfer: { to: next.transfer.to, at } } })
}
