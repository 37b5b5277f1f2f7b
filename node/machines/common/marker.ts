import type { SnapshotChunk } from '../../../lib/protocol/turn.ts'

/**
 * The first bytes of each snapshot of a durable machine. A server's own snapshot has nothing else: it says that the
 * database is on disk. In a snapshot for another server, the database follows.
 */
export const MARKER = new TextEncoder().encode('rxraftdb')

/** Whether the chunk agrees with the marker, as far as they overlap. */
export const matchesMarker = ({ offset, bytes }: SnapshotChunk): boolean =>
  MARKER.subarray(offset, offset + bytes.length).every((byte, i) => byte === bytes[i])
