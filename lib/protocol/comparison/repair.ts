import { termAt } from '../log.ts'
import { isDiskBusy, isReceiving, membersAt, requestSnapshot } from '../snapshots/take.ts'
import type { SnapshotReceipt, State } from '../state.ts'
import { peerOf } from './peers.ts'
import type { ChunkRead } from '../storage.ts'
import { requestDisk, update, type Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { requestControl } from '../additions/notes/controls.ts'
import { NO_HASH } from '../entries/barriers.ts'
import { endRepair, setRepair } from './lostState.ts'
import { isDue, setPoll } from './poll.ts'
import { sendNote, type Chunk, type ChunkRequest } from '../additions/notes/notes.ts'
import { ASK_MS, type Repair } from './state/comparison.ts'

/**
 * A server takes the state of another one. It applies nothing meanwhile, and fetches a snapshot that is later than its
 * own state. So it can install that like a leader's snapshot, whatever roles the two have.
 */

/** No leader has this term, so none gets a reply for these chunks. */
const REPAIR_TERM = 0

/** The ticket of a snapshot that no caller of this server asked for. */
const NO_TICKET = -1

/** `known` is the last entry of which the machine has a result: a database can be ahead of its log. */
export function startRepair(turn: Turn, from: NodeId, known: Index): Turn {
  const { commitIndex, comparison } = turn.state
  if (comparison.repair !== undefined) return turn
  return setRepair(turn, { from, after: Math.max(known, commitIndex), index: 0 })
}

export function cancelRepair(turn: Turn): Turn {
  const { repair } = turn.state.comparison
  return repair && !repair.loss ? setRepair(turn, { ...repair, isCancelled: true }) : turn
}

/** Runs at the end of every turn: asks for the next chunk, or ends the repair. */
export function continueRepair(turn: Turn): Turn {
  const { state, at } = turn
  const { repair } = state.comparison
  if (repair === undefined || isDiskBusy(state) || state.snapshots.restoring !== undefined)
    return turn
  // The snapshot is installed, or one of the leader has come between.
  if (repair.isCancelled || state.applyingIndex > repair.after) return endRepair(turn, repair)
  if (!isDue(turn, 'repair', ASK_MS)) return turn
  const { from, after, index } = repair
  const asked = setPoll(turn, 'repair', { askedAt: at })
  if (state.commitIndex <= after) return requestControl(asked, { type: 'barrier', ticket: NO_HASH })
  if (from === state.config.id) return asked
  return sendNote(asked, from, { type: 'fetch', after, index, offset: receiptOf(state)?.end ?? 0 })
}

const receiptOf = ({ snapshots: { receiving } }: State): SnapshotReceipt | undefined =>
  receiving?.term === REPAIR_TERM ? receiving : undefined

/** A server under repair asks for a chunk. If it needs a new snapshot, it gets the chunk when it asks again. */
export function readForRepair(turn: Turn, reader: NodeId, request: ChunkRequest): Turn {
  const { snapshots, appliedIndex, comparison } = turn.state
  // Only an operator may spread a state that differs.
  if (comparison.difference && peerOf(turn.state, reader).isLost === true) return turn
  if (snapshots.isLost) return turn
  const index = snapshots.latest?.index ?? 0
  if (index <= request.after) {
    const canTake = appliedIndex > request.after && snapshots.waiting.length === 0
    return canTake ? requestSnapshot(turn, NO_TICKET) : turn
  }
  const readers = new Map(comparison.readers).set(reader, turn.at)
  const offset = index === request.index ? request.offset : 0
  return requestDisk(update(turn, { comparison: { readers } }), {
    type: 'readChunk',
    index,
    offset,
    reader,
    canReplace: true,
  })
}

/** The disk has read a chunk for another server. */
export function sendForRepair(turn: Turn, chunk: ChunkRead): Turn {
  const { reader, index, offset, bytes, isLast, checksum } = chunk
  if (bytes === undefined || !turn.state.comparison.readers.has(reader)) return turn
  const readers = new Map(turn.state.comparison.readers)
  if (isLast) readers.delete(reader)
  const next = update(turn, { comparison: { readers } })
  return sendNote(next, reader, { type: 'chunk', index, offset, bytes, isLast, checksum })
}

/** A chunk of the source arrives. */
export function writeForRepair(turn: Turn, from: NodeId, chunk: Chunk): Turn {
  const { state } = turn
  const { repair } = state.comparison
  if (repair?.from !== from || !isNext(state, repair, chunk)) return turn
  const { index, offset, bytes, isLast, checksum } = chunk
  const meta = { index, term: termAt(state.log, index)!, members: membersAt(state, index) }
  const end = offset + bytes.length
  const receiving = { from, term: REPAIR_TERM, meta, written: offset, end, isWhole: isLast }
  const snapshots = { receiving, writing: undefined }
  const next = setRepair(update(turn, { snapshots }), { ...repair, index })
  return requestDisk(next, { type: 'writeChunk', mark: meta, offset, bytes, isLast, checksum })
}

function isNext(state: State, { after }: Repair, { index, offset }: Chunk): boolean {
  if (isDiskBusy(state) || isReceiving(state)) return false
  if (state.snapshots.restoring !== undefined || state.applyingIndex > after) return false
  // The log must have the snapshot's last entry, or the snapshot would replace the whole log.
  if (index <= after || index > state.commitIndex) return false
  const receipt = receiptOf(state)
  return offset === (receipt?.meta.index === index ? receipt.end : 0)
}
