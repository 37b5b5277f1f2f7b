import { InvariantError } from '../../lib/protocol/errors.ts'
import type { ChunkRead, Notice, ReadChunk, WriteChunk } from '../../lib/protocol/storage.ts'
import type { SnapshotMeta, Position } from '../../lib/protocol/types.ts'

/** A snapshot that is being written. */
export interface PartialSnapshot {
  readonly meta: SnapshotMeta
  /** Bytes written so far. */
  readonly end: number
  /** CRC-32 of these bytes. */
  readonly checksum: number
}

/**
 * Returns the draft with `chunk` at its end.
 *
 * Throws `InvariantError` if the chunk does not begin where the draft ends, or begins a snapshot that is
 * older than `newest`.
 */
export function appendChunk(
  draft: PartialSnapshot | undefined,
  chunk: WriteChunk,
  newest: Position | undefined,
  crc32: (bytes: Uint8Array, before: number) => number,
): PartialSnapshot {
  const { mark: meta, offset, bytes } = chunk
  if (offset === 0) checkNotOlder(meta, newest)
  else if (draft === undefined || !isSame(draft.meta, meta) || offset !== draft.end) {
    const expected =
      draft === undefined
        ? 'offset 0'
        : `offset ${draft.end} of snapshot ${formatPosition(draft.meta)}`
    throw new InvariantError(
      `expected a chunk at ${expected}, got offset ${offset} of snapshot ${formatPosition(meta)}`,
    )
  }
  const before = offset === 0 ? 0 : draft!.checksum
  return { meta, end: offset + bytes.length, checksum: crc32(bytes, before) }
}

/** A snapshot may replace one of the same entry, never a newer one (§7). */
function checkNotOlder(meta: SnapshotMeta, newest: Position | undefined): void {
  if (newest === undefined || covers(meta, newest)) return
  throw new InvariantError(
    `snapshot ${formatPosition(meta)} is older than the saved snapshot ${formatPosition(newest)}`,
  )
}

/** Whether a snapshot that ends at `snapshot` covers the log through `position`. */
export const covers = (snapshot: Position, position: Position): boolean =>
  snapshot.index > position.index || isSame(snapshot, position)

/** Index and term identify an entry: all servers have the same log up to there (§5.3). */
const isSame = (a: Position, b: Position): boolean => a.index === b.index && a.term === b.term

/** Whether the complete snapshot matches the sender's checksum, if there is one. */
export const isComplete = (draft: PartialSnapshot, { checksum }: WriteChunk): boolean =>
  checksum === undefined || checksum === draft.checksum

/** The reply when the requested snapshot was replaced by a newer one. */
export const missingChunk = ({ reader, index, offset }: ReadChunk): ChunkRead => ({
  type: 'chunkRead',
  reader,
  index,
  offset,
  bytes: undefined,
  isLast: false,
  checksum: undefined,
})

/** The reply when a read has failed: it makes the node replace the snapshot. Throws `cause` if the node cannot. */
export function lostChunk(
  request: ReadChunk,
  problem: string,
  cause: unknown,
): [Notice, ChunkRead] {
  if (!request.canReplace) throw cause
  const message = `${problem}: this server writes a new one from its state. Check the disk, and what else writes to it`
  const notice = {
    type: 'notice',
    source: 'storage',
    code: 'snapshot-lost',
    message,
    cause,
  } as const
  return [notice, missingChunk(request)]
}

const formatPosition = ({ index, term }: Position): string => `${index}@${term}`
