import { crc32 } from 'node:zlib'
import { CorruptLog, UnknownFormat } from '../../../../lib/protocol/errors.ts'
import type { SnapshotMeta } from '../../../../lib/protocol/types.ts'
import { allocBlocks } from '../../../disk/alignedBuffer.ts'
import { readU64, writeU64 } from '../../../../lib/protocol/support/integers.ts'
import { REMEDY } from '../log/segment.ts'

/**
 * A snapshot file has a header, chunks of equal length (the last may be shorter) and a trailer.
 * docs/internals/file-format.md documents the bytes.
 */
export const CHUNK_BYTES = 256 * 1024
export const CHUNK_HEADER = 32

/** Bytes of the snapshot in one chunk. */
export const CHUNK_PAYLOAD = CHUNK_BYTES - CHUNK_HEADER

const FORMAT_VERSION = 1
const HEADER_UNIT = 4096
const META_OFFSET = 32
export const TRAILER = 24

/** Bytes to read for the length of the header. */
export const HEADER_START = HEADER_UNIT

const MAGIC = Buffer.from('rxsnap\0\n', 'latin1')
const TRAILER_MAGIC = Buffer.from('rxsnap\n\xff', 'latin1')

/** Content of the header. */
export interface SnapshotHeader {
  /** Equal to that of the segments in the same directory. */
  readonly logId: bigint
  readonly meta: SnapshotMeta
}

/** Content of the trailer. */
export interface SnapshotTrailer {
  /** Bytes of the snapshot. */
  readonly size: number
  /** CRC-32 of the snapshot. */
  readonly checksum: number
}

/** `jest -u` deletes each `*.snap` that it does not know, but releases up to 0.5 read no other name. */
export type Ending = 'snap' | 'state'

export const snapshotName = (index: number, ending: Ending): string => `snapshot-${index}.${ending}`

export const endingOf = (name: string): Ending => (name.endsWith('.state') ? 'state' : 'snap')

const indexIn = (name: string): number =>
  Number(/^snapshot-([1-9]\d{0,15})\.(snap|state)$/.exec(name)?.[1])

/** The complete snapshots among these files, the newest last. A copy in two passes can have one under both names. */
export const snapshotNames = (names: readonly string[]): string[] =>
  names
    .filter((name) => indexIn(name) > 0)
    .sort((a, b) => indexIn(a) - indexIn(b) || (a < b ? -1 : 1))

/** Whether the file is an unfinished snapshot. */
export const isSnapshotDraft = (name: string): boolean => /^snapshot-\d+\.snap\.new$/.test(name)

export function encodeSnapshotHeader({ logId, meta }: SnapshotHeader): Buffer {
  const text = Buffer.from(JSON.stringify(meta))
  const length = Math.ceil((META_OFFSET + text.length) / HEADER_UNIT) * HEADER_UNIT
  const header = allocBlocks(length).subarray(0, length)
  MAGIC.copy(header)
  header.writeUInt32LE(FORMAT_VERSION, 12)
  header.writeBigUInt64LE(logId, 16)
  header.writeUInt32LE(text.length, 24)
  text.copy(header, META_OFFSET)
  header.writeUInt32LE(crc32(header.subarray(12)), 8)
  return header
}

/** Returns the length of the header, given its start. Throws `CorruptLog` or `UnknownFormat`. */
export function headerLength(start: Buffer, path: string): number {
  if (start.length < HEADER_UNIT) throw corrupt(path, 0, 'the file is too short for its header')
  if (!start.subarray(0, MAGIC.length).equals(MAGIC))
    throw corrupt(path, 0, 'the file is not a snapshot')
  const length = META_OFFSET + start.readUInt32LE(24)
  return Math.ceil(length / HEADER_UNIT) * HEADER_UNIT
}

/** Throws `CorruptLog` or `UnknownFormat`. */
export function decodeSnapshotHeader(header: Buffer, path: string): SnapshotHeader {
  if (header.readUInt32LE(8) !== crc32(header.subarray(12))) {
    throw corrupt(path, 0, 'the checksum of the header is wrong')
  }
  const version = header.readUInt32LE(12)
  if (version !== FORMAT_VERSION) throw new UnknownFormat(path, version)
  const text = header.toString('utf8', META_OFFSET, META_OFFSET + header.readUInt32LE(24))
  const meta = parseMeta(text)
  if (meta === undefined) throw corrupt(path, 0, 'the metadata in the header is invalid')
  return { logId: header.readBigUInt64LE(16), meta }
}

/** Parses the metadata. Keeps unknown fields, which a newer version may have written. */
function parseMeta(text: string): SnapshotMeta | undefined {
  let meta: Partial<SnapshotMeta> | null
  try {
    meta = JSON.parse(text) as Partial<SnapshotMeta> | null
  } catch {
    return undefined
  }
  const { index, term, members } = meta ?? {}
  if (!Number.isSafeInteger(index) || index! < 1) return undefined
  if (!Number.isSafeInteger(term) || term! < 0) return undefined
  const { voters, outgoing = [], learners = [], witnesses = [] } = members ?? {}
  return [voters, outgoing, learners, witnesses].every(isIdList)
    ? (meta as SnapshotMeta)
    : undefined
}

const isIdList = (ids: unknown): boolean =>
  Array.isArray(ids) && ids.every((id) => typeof id === 'string')

/** Position of a chunk. Its checksum covers this, so a chunk is valid nowhere else. */
export interface ChunkPosition {
  readonly logId: bigint
  /** Index of the snapshot. */
  readonly index: number
  /** Bytes of the snapshot before this chunk. */
  readonly offset: number
}

/** Writes the header of a chunk, whose payload is in place already. */
export function encodeChunk(chunk: Buffer, { logId, index, offset }: ChunkPosition): void {
  chunk.writeUInt32LE(chunk.length - CHUNK_HEADER, 4)
  chunk.writeBigUInt64LE(logId, 8)
  writeU64(chunk, 16, index)
  writeU64(chunk, 24, offset)
  chunk.writeUInt32LE(crc32(chunk.subarray(4)), 0)
}

/** Returns the payload of a chunk, or the reason why it is invalid. */
export function decodeChunk(
  chunk: Buffer,
  { logId, index, offset }: ChunkPosition,
): Buffer | string {
  if (chunk.length < CHUNK_HEADER) return 'the file ends within a chunk'
  if (chunk.readUInt32LE(0) !== crc32(chunk.subarray(4)))
    return 'the checksum of the chunk is wrong'
  const isHere =
    chunk.readBigUInt64LE(8) === logId &&
    readU64(chunk, 16) === index &&
    readU64(chunk, 24) === offset &&
    chunk.readUInt32LE(4) === chunk.length - CHUNK_HEADER
  return isHere ? chunk.subarray(CHUNK_HEADER) : 'the chunk belongs to another position'
}

export function encodeTrailer({ size, checksum }: SnapshotTrailer): Buffer {
  const trailer = Buffer.alloc(TRAILER)
  TRAILER_MAGIC.copy(trailer)
  writeU64(trailer, 8, size)
  trailer.writeUInt32LE(checksum, 16)
  trailer.writeUInt32LE(crc32(trailer.subarray(0, 20)), 20)
  return trailer
}

/** Returns `undefined` if the bytes are no valid trailer. */
export function decodeTrailer(bytes: Buffer): SnapshotTrailer | undefined {
  if (bytes.length !== TRAILER || !bytes.subarray(0, 8).equals(TRAILER_MAGIC)) return undefined
  if (bytes.readUInt32LE(20) !== crc32(bytes.subarray(0, 20))) return undefined
  return { size: readU64(bytes, 8), checksum: bytes.readUInt32LE(16) }
}

/** Bytes of all chunks, headers included, of a snapshot of `size` bytes. */
export const chunksLength = (size: number): number =>
  size + Math.ceil(size / CHUNK_PAYLOAD) * CHUNK_HEADER

/** Bytes of the whole file. */
export const fileLength = ({ header, size }: { header: number; size: number }): number =>
  header + chunksLength(size) + TRAILER

export const corrupt = (path: string, offset: number, reason: string): CorruptLog =>
  new CorruptLog(path, offset, reason, REMEDY)
