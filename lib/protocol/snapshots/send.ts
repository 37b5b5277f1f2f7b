import { InvariantError } from '../errors.ts'
import { isWitness } from '../additions/cluster/witnesses.ts'
import { needsSnapshot } from '../leader.ts'
import type { InstallSnapshotReply } from '../messages.ts'
import type { WindowOffer } from '../additions/notes/notes.ts'
import { patchProgress, type Progress, type SnapshotSend } from '../progress.ts'
import { patchLeader, progressOf } from '../state.ts'
import type { ChunkRead } from '../storage.ts'
import { requestDisk, send, update, type Turn } from '../turn.ts'
import type { NodeId, SnapshotMeta } from '../types.ts'
import { canRead, nextOffset, slideWindow, startAt } from './window.ts'

/**
 * A leader sends its snapshot to followers that need entries which its log has dropped (§7). Each chunk names its offset,
 * so a transfer continues where it stopped when a message is lost.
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
  if (snapshots.isLost || !needsSnapshot(turn.state, progress)) {
    return progress.snapshotSend === undefined ? turn : setSnapshotSend(turn, progress, undefined)
  }
  if (latest === undefined || role.type !== 'leader') {
    throw new InvariantError(`no snapshot covers the entries that ${progress.id} needs`)
  }
  const before = progress.snapshotSend ?? startAt(latest.index, 0, turn.at)
  const { index } = before
  const sending =
    before.round === undefined
      ? { ...startAt(index, before.offset, turn.at), round: role.round }
      : before
  if (!canRead(sending)) return turn
  const noted = setSnapshotSend(turn, progress, { ...sending, isReading: true })
  if (isWitness(configurations, progress.id)) return sendMetadata(noted, progress.id, latest)
  const offset = nextOffset(sending)
  const reader = progress.id
  return requestDisk(noted, { type: 'readChunk', index, offset, reader, canReplace: true })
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
  if (sending.index !== index || nextOffset(sending) !== offset) return turn
  // A newer snapshot has replaced this one: start again with that one.
  if (bytes === undefined || latest?.index !== index)
    return setSnapshotSend(turn, progress, undefined)
  const { members, term: indexTerm } = latest
  const earlier = sending.inflight.filter(({ end }) => end <= offset)
  const inflight = [...earlier, { offset, end: offset + bytes.length, isLast, at: turn.at }]
  const noted = setSnapshotSend(turn, progress, { ...sending, inflight, isReading: false })
  const isAlone = sending.window < 2 && earlier.length === 0
  return send(noted, chunk.reader, {
    type: 'install',
    term,
    index,
    indexTerm,
    members,
    offset,
    // The storage reuses its memory for later chunks.
    bytes: isAlone ? bytes : new Uint8Array(bytes),
    isLast,
    checksum: checksum ?? 0,
  })
}

/** A follower says how much of the snapshot it has written. */
export function continueSending(
  turn: Turn,
  from: NodeId,
  { index, end }: InstallSnapshotReply,
): Turn {
  const { role } = turn.state
  const progress = role.type === 'leader' ? progressOf(role, from) : undefined
  if (role.type !== 'leader' || progress?.snapshotSend?.index !== index) return turn
  const sending = afterReply(progress.snapshotSend, end, role.round, turn)
  return setSnapshotSend(turn, { ...progress, contact: turn.at }, sending)
}

function afterReply(sending: SnapshotSend, end: number, round: number, turn: Turn): SnapshotSend {
  if (sending.offeredBytes === 0) return startAt(sending.index, end, turn.at)
  // Each chunk behind a lost one gets such a reply. Heartbeats reveal the loss once, and end the offer.
  if (end <= sending.offset) return sending
  return { ...slideWindow(sending, end, turn), round }
}

/** A follower can take several chunks at a time. */
export function acceptWindow(turn: Turn, from: NodeId, { term, maxBytes }: WindowOffer): Turn {
  const { role } = turn.state
  const progress = role.type === 'leader' ? progressOf(role, from) : undefined
  if (progress?.snapshotSend === undefined || term !== turn.state.term) return turn
  return setSnapshotSend(turn, progress, { ...progress.snapshotSend, offeredBytes: maxBytes })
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
