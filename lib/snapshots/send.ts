import { InvariantError } from '../errors.ts'
import { isWitness } from '../witnesses.ts'
import { needsSnapshot } from '../leader.ts'
import type { InstallSnapshotReply } from '../messages.ts'
import { patchProgress, type Progress } from '../progress.ts'
import { patchLeader, progressOf } from '../state.ts'
import type { ChunkRead } from '../storage.ts'
import { requestDisk, send, update, type Turn } from '../turn.ts'
import type { NodeId, SnapshotMeta } from '../types.ts'

/**
 * A leader sends its snapshot to followers that need entries which its log has dropped (§7). One chunk is on its way at a
 * time, and each names its offset, so a transfer continues where it stopped when a message is lost.
 */

/** Runs at the end of a leader's turn: asks the disk for the next chunk of each follower that needs one. */
export function sendSnapshots(turn: Turn): Turn {
  const { role, config } = turn.state
  if (role.type !== 'leader') return turn
  return role.progress.reduce(
    (sent, progress) => (progress.id === config.id ? sent : sendSnapshot(sent, progress)),
    turn,
  )
}

function sendSnapshot(turn: Turn, progress: Progress): Turn {
  const { snapshots, role, configurations } = turn.state
  const { latest } = snapshots
  if (!needsSnapshot(turn.state, progress)) {
    return progress.snapshotSend === undefined ? turn : setSnapshotSend(turn, progress, undefined)
  }
  if (latest === undefined || role.type !== 'leader') {
    throw new InvariantError(`no snapshot covers the entries that ${progress.id} needs`)
  }
  const { snapshotSend } = progress
  if (snapshotSend?.round !== undefined) return turn
  const { index, offset } = snapshotSend ?? { index: latest.index, offset: 0 }
  const sending = { index, offset, round: role.round, at: turn.at }
  const noted = setSnapshotSend(turn, progress, sending)
  if (isWitness(configurations, progress.id)) return sendMetadata(noted, progress.id, latest)
  return requestDisk(noted, { type: 'readChunk', index, offset, reader: progress.id })
}

/** A witness has no state, so it gets the snapshot's metadata alone. */
const sendMetadata = (
  turn: Turn,
  to: NodeId,
  { index, term: indexTerm, members }: SnapshotMeta,
): Turn =>
  send(turn, to, {
    type: 'install',
    term: turn.state.term,
    index,
    indexTerm,
    members,
    offset: 0,
    bytes: new Uint8Array(),
    isLast: true,
    checksum: 0,
  })

/** The disk has read a chunk for a follower. */
export function sendChunk(turn: Turn, chunk: ChunkRead): Turn {
  const { role, term, snapshots } = turn.state
  const { latest } = snapshots
  const progress = role.type === 'leader' ? progressOf(role, chunk.reader) : undefined
  const sending = progress?.snapshotSend
  if (progress === undefined || sending === undefined) return turn
  const { index, offset, bytes, isLast, checksum } = chunk
  if (sending.index !== index || sending.offset !== offset) return turn
  // A newer snapshot has replaced this one: start again with that one.
  if (bytes === undefined || latest?.index !== index)
    return setSnapshotSend(turn, progress, undefined)
  const { members, term: indexTerm } = latest
  return send(turn, chunk.reader, {
    type: 'install',
    term,
    index,
    indexTerm,
    members,
    offset,
    bytes,
    isLast,
    checksum: checksum ?? 0,
  })
}

/** A follower has written a chunk, and waits for the next one. */
export function continueSending(
  turn: Turn,
  from: NodeId,
  { index, end }: InstallSnapshotReply,
): Turn {
  const { role } = turn.state
  const progress = role.type === 'leader' ? progressOf(role, from) : undefined
  if (progress?.snapshotSend?.index !== index) return turn
  const sending = { index, offset: end, round: undefined, at: turn.at }
  return setSnapshotSend(turn, { ...progress, contact: turn.at }, sending)
}

function setSnapshotSend(
  turn: Turn,
  follower: Progress,
  snapshotSend: Progress['snapshotSend'],
): Turn {
  const { role } = turn.state
  if (role.type !== 'leader') return turn
  const progress = role.progress.map((present) =>
    present.id === follower.id ? patchProgress(follower, { snapshotSend }) : present,
  )
  return update(turn, { role: patchLeader(role, { progress }) })
}
