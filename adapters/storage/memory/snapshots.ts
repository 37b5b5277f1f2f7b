import type {
  ChunkRead,
  ChunkRefused,
  ChunkWritten,
  ReadChunk,
  WriteChunk,
} from '../../../lib/protocol/storage.ts'
import type { SnapshotMeta } from '../../../lib/protocol/types.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import { appendChunk, missingChunk, isComplete, type PartialSnapshot } from '../chunks.ts'

/** A complete snapshot. */
export interface MemorySnapshot {
  readonly mark: SnapshotMeta
  readonly bytes: Uint8Array
  /** CRC-32 of the bytes. */
  readonly checksum: number
}

/** Holds the newest complete snapshot. */
export interface SnapshotSlot {
  snapshot: MemorySnapshot | undefined
}

const CHUNK_BYTES = 256 * 1024

/** Returns a function that assembles chunks to a snapshot and stores it in `slot`. */
export function chunkWriter(
  slot: SnapshotSlot,
): (chunk: WriteChunk) => ChunkWritten | ChunkRefused {
  let draft: PartialSnapshot | undefined
  let chunks: Uint8Array[] = []
  return (chunk) => {
    const { index } = chunk.mark
    draft = appendChunk(draft, chunk, slot.snapshot?.mark, crc32)
    if (chunk.offset === 0) chunks = []
    chunks.push(chunk.bytes.slice())
    const { meta, end, checksum } = draft
    if (!chunk.isLast) return { type: 'chunkWritten', index, end, isLast: false }
    const isIntact = isComplete(draft, chunk)
    if (isIntact) slot.snapshot = { mark: meta, bytes: concat(chunks, end), checksum }
    draft = undefined
    chunks = []
    return isIntact
      ? { type: 'chunkWritten', index, end, isLast: true }
      : { type: 'chunkRefused', index }
  }
}

/** Reads a chunk of the snapshot, if `slot` still has the one that is requested. */
export function readChunk({ snapshot }: SnapshotSlot, request: ReadChunk): ChunkRead {
  const { index, offset, reader } = request
  if (snapshot?.mark.index !== index || offset > snapshot.bytes.length) return missingChunk(request)
  const bytes = snapshot.bytes.subarray(offset, offset + CHUNK_BYTES)
  const isLast = offset + bytes.length === snapshot.bytes.length
  const checksum = isLast ? snapshot.checksum : undefined
  return { type: 'chunkRead', reader, index, offset, bytes, isLast, checksum }
}

function concat(chunks: readonly Uint8Array[], length: number): Uint8Array {
  const bytes = new Uint8Array(length)
  let at = 0
  for (const chunk of chunks) {
    bytes.set(chunk, at)
    at += chunk.length
  }
  return bytes
}
