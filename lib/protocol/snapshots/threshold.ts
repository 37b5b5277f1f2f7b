import { holdsEarlySnapshot } from '../holds.ts'
import { batchesAfter, bytesAfter } from '../log.ts'
import type { State } from '../state.ts'
import type { Index } from '../types.ts'

/** Memory of a batch besides its bytes, while a start reads it as an object. Clients that write one at a time make batches that are smaller than this. */
export const BATCH_BYTES = 256

/** Has the server applied enough since its last snapshot for the next one? */
export const isLogLong = (state: State): boolean =>
  mayBeLong(state) && isLong(state, state.snapshots.latest?.index ?? 0, state.appliedIndex)

/** The whole log needs no search, and is short in most turns. */
const mayBeLong = ({ log, config }: State): boolean =>
  log.lastIndex - log.base.index >= config.snapshotEntries ||
  bytesAfter(log, 0) + BATCH_BYTES * log.length >= config.snapshotBytes

/** Does the log take the memory that this server lacks? A caller who has set the thresholds may need all of it. */
export function isLogInTheWay({ rooms, config, log, snapshots, appliedIndex }: State): boolean {
  if (rooms.length === 0 || config.isSnapshotProportional !== true) return false
  const maxLog = rooms.find(({ server }) => server === config.id)?.maxLog ?? Infinity
  return bytesAfter(log, snapshots.latest?.index ?? 0) - bytesAfter(log, appliedIndex) >= maxLog
}

/** A start replays for about this long at most, unless the state is large. */
const REPLAY_MS = 1_000

/** A snapshot is written about ten times as fast. So snapshots add a tenth to the time of applying. */
const SNAPSHOT_BYTES_PER_MS = 4_096

/**
 * A new member copies a database, and only skips the entries since its snapshot, at a cost for each batch. More snapshots
 * would shorten the log, so that a follower needs the whole database after a short absence.
 */
const DATABASE_BATCHES = 4_096

/** Would a start take long for the entries since the last snapshot? */
export const isReplaySlow = (state: State): boolean =>
  state.config.isSnapshotTimed === true &&
  (state.config.isSnapshotProportional === true ? isSlowToApply(state) : isSlowToJoin(state)) &&
  state.catchUp === 'done' &&
  !holdsEarlySnapshot(state)

const isSlowToApply = (state: State): boolean =>
  state.applyTime >= REPLAY_MS &&
  state.applyTime >=
    Math.max(REPLAY_MS, state.snapshots.latestBytes / SNAPSHOT_BYTES_PER_MS) * spread(state)

/** Counts in the log, because the time of applying begins anew with each pod. */
function isSlowToJoin(state: State): boolean {
  const { log, appliedIndex, snapshots } = state
  if (snapshots.latest === undefined) return isSlowToApply(state)
  const { index } = snapshots.latest
  return (
    appliedIndex - index >= DATABASE_BATCHES &&
    batchesAfter(log, index) - batchesAfter(log, appliedIndex) >= DATABASE_BATCHES
  )
}

function isLong(state: State, after: Index, through: Index): boolean {
  const { log, config, snapshots } = state
  const isMany = through - after >= config.snapshotEntries
  const bytes = bytesAfter(log, after) - bytesAfter(log, through)
  if (config.isSnapshotProportional !== true) return isMany || bytes >= config.snapshotBytes
  const batches = batchesAfter(log, after) - batchesAfter(log, through)
  if (batches >= mostBatches(state)) return true
  const memory = bytes + BATCH_BYTES * batches
  return (
    (isMany || memory >= config.snapshotBytes) && memory >= snapshots.latestBytes * spread(state)
  )
}

/** So many batches fit into any heap. */
const FEW_BATCHES = 16_384

/**
 * A start has all batches on the heap, which may be much smaller than a state of buffers. By default, four times `snapshotBytes`
 * is a quarter of the memory at most.
 */
const mostBatches = ({ config }: State): number =>
  Math.min(config.snapshotEntries, Math.max(FEW_BATCHES, (4 * config.snapshotBytes) / BATCH_BYTES))

/** From 1 to 1.5, and different on each voter, so that they seldom write large snapshots at the same time. */
function spread({ members, config }: State): number {
  const { voters } = members
  const rank = voters.indexOf(config.id)
  return rank < 0 ? 1 : 1 + rank / (2 * voters.length)
}
