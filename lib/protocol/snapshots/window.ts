import type { SnapshotSend } from '../progress.ts'
import type { Turn } from '../turn.ts'
import type { Index, Millis } from '../types.ts'

/**
 * How many chunks of a snapshot may be on their way to a follower. The window begins with one, and doubles with each round trip.
 * It halves while chunks queue up, because heartbeats would wait behind them.
 */

/** One chunk at a time is fast enough on shorter round trips, and needs no copy. */
const NEAR_MS = 2

/** Chunks may queue up for this share of the shortest election timeout. */
const QUEUE_SHARE = 1 / 3

/** A transfer with nothing on its way, to a follower that has `offset` bytes and has offered no window. */
export const startAt = (index: Index, offset: number, at: Millis): SnapshotSend => ({
  index,
  offset,
  round: undefined,
  at,
  inflight: [],
  isReading: false,
  window: 1,
  offeredBytes: 0,
  mayBeRepeat: true,
  shortestTrip: Infinity,
})

/** Where the next chunk begins. */
export const nextOffset = ({ offset, inflight, offeredBytes }: SnapshotSend): number =>
  offeredBytes === 0 ? offset : (inflight.at(-1)?.end ?? offset)

/** May the disk read the next chunk? It reads one at a time, because only its answer says where a chunk ends. */
export const canRead = ({ isReading, inflight, window }: SnapshotSend): boolean =>
  !isReading && inflight.at(-1)?.isLast !== true && inflight.length + 1 <= window

/** The follower has written all chunks up to `end`. */
export function slideWindow(sending: SnapshotSend, end: number, turn: Turn): SnapshotSend {
  // An empty last chunk ends where the one before it does.
  const inflight = sending.inflight.filter((chunk) => chunk.end > end || chunk.isLast)
  const isReading = sending.isReading && end <= nextOffset(sending)
  const slid = { ...sending, offset: end, at: turn.at, inflight, isReading, mayBeRepeat: false }
  const written = sending.inflight.find((chunk) => chunk.end === end)
  if (written === undefined || sending.mayBeRepeat) return slid
  const { electionTimeoutMin, maxInflightBytes, maxInflightMessages } = turn.state.config
  const trip = turn.at - written.at
  const shortestTrip = Math.min(sending.shortestTrip, trip)
  const isQueued = trip > shortestTrip + QUEUE_SHARE * electionTimeoutMin
  const wanted = sending.window + (isQueued || shortestTrip < NEAR_MS ? -0.5 : 1)
  const fitting = Math.min(maxInflightBytes, sending.offeredBytes) / (end - written.offset)
  const window = Math.max(1, Math.min(wanted, fitting, maxInflightMessages))
  return { ...slid, window, shortestTrip }
}
