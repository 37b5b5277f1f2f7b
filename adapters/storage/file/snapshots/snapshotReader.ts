import { setImmediate } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import type { SnapshotMeta } from '../../../../lib/protocol/types.ts'
import { allocBlocks, alignUp } from '../../../disk/alignedBuffer.ts'
import { O_RDONLY, type FileSystem } from '../../../disk/fileSystem.ts'
import {
  corrupt,
  decodeSnapshotHeader,
  decodeTrailer,
  HEADER_START,
  headerLength,
  decodeChunk,
  CHUNK_BYTES,
  CHUNK_HEADER,
  CHUNK_PAYLOAD,
  chunksLength,
  TRAILER,
} from './snapshotFile.ts'

/** A complete snapshot on disk. */
export interface SnapshotSummary {
  readonly file: string
  readonly logId: bigint
  readonly meta: SnapshotMeta
  /** Bytes of the snapshot. */
  readonly size: number
  /** CRC-32 of the snapshot. */
  readonly checksum: number
  /** Bytes of the file before the first chunk. */
  readonly header: number
}

/** A snapshot that is open for reading. */
export interface OpenSnapshot extends SnapshotSummary {
  readonly fd: number
}

/**
 * Opens a snapshot and verifies its header and trailer, but no chunk. Rejects with `CorruptLog` or
 * `UnknownFormat`.
 */
export async function openSnapshot(files: FileSystem, file: string): Promise<OpenSnapshot> {
  const length = await files.size(file)
  const fd = await files.open(file, O_RDONLY)
  try {
    const start = await files.read(fd, HEADER_START, 0)
    const header = headerLength(start, file)
    if (header > length) throw corrupt(file, 0, 'the file is too short for its header')
    const { logId, meta } = decodeSnapshotHeader(await files.read(fd, header, 0), file)
    const end = Math.max(header, length - TRAILER)
    const trailer = decodeTrailer(await files.read(fd, length - end, end))
    if (trailer === undefined) throw corrupt(file, end, 'the trailer is damaged or missing')
    const { size, checksum } = trailer
    if (header + chunksLength(size) !== end) {
      throw corrupt(file, end, `the file does not have the length of a snapshot of ${size} bytes`)
    }
    return { file, logId, meta, size, checksum, header, fd }
  } catch (error) {
    await files.close(fd)
    throw error
  }
}

/** Bytes of one read. Each read passes through another thread, which costs more than the disk. */
const READ_BYTES = 4 * CHUNK_BYTES

/**
 * Reads a snapshot, several chunks at a time. It fills two buffers in turns, because a chunk in the other one may still be
 * in use. A new buffer for each read would cause frequent garbage collections of a leader's whole heap.
 */
export class ChunkReader {
  #buffers = [allocBlocks(READ_BYTES), allocBlocks(READ_BYTES)] as const
  /** The last read, and its position in the file. */
  #bytes: Buffer = Buffer.alloc(0)
  #position = 0

  constructor(
    private readonly files: FileSystem,
    private readonly snapshot: OpenSnapshot,
  ) {}

  /** Returns the bytes from `offset` to the end of that chunk; none at the end of the snapshot. Rejects with `CorruptLog`. */
  async read(offset: number): Promise<Uint8Array> {
    const { file, logId, meta, size, header } = this.snapshot
    if (offset >= size) return new Uint8Array()
    const number = Math.floor(offset / CHUNK_PAYLOAD)
    const start = number * CHUNK_PAYLOAD
    const length = CHUNK_HEADER + Math.min(CHUNK_PAYLOAD, size - start)
    const position = header + number * CHUNK_BYTES
    const isRead = position >= this.#position && position < this.#position + this.#bytes.length
    // The event loop gets its turn between two chunks, even if they are in memory.
    await (isRead ? setImmediate() : this.#fill(position))
    const bytes = this.#bytes.subarray(position - this.#position).subarray(0, length)
    const payload = decodeChunk(bytes, { logId, index: meta.index, offset: start })
    if (typeof payload === 'string') throw corrupt(file, position, payload)
    if (bytes.length < length) throw corrupt(file, position, 'the file ends within a chunk')
    return payload.subarray(offset - start)
  }

  async #fill(position: number): Promise<void> {
    const { fd, size, header } = this.snapshot
    const [next, last] = this.#buffers
    const length = Math.min(READ_BYTES, header + chunksLength(size) - position)
    const found = await this.files.readFull(fd, next.subarray(0, alignUp(length)), position)
    this.#buffers = [last, next]
    this.#bytes = next.subarray(0, Math.min(length, found))
    this.#position = position
  }
}

/** Reads the whole snapshot. Rejects with `CorruptLog` if any of it is damaged. */
export async function verifySnapshot(files: FileSystem, snapshot: OpenSnapshot): Promise<void> {
  const { file, size, checksum } = snapshot
  const reader = new ChunkReader(files, snapshot)
  let sum = 0
  for (let offset = 0; offset < size;) {
    const bytes = await reader.read(offset)
    sum = crc32(bytes, sum)
    offset += bytes.length
  }
  if (sum !== checksum)
    throw corrupt(file, snapshot.header, 'the chunks do not match the checksum of the snapshot')
}
