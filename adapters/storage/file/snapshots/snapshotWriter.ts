import { join } from 'node:path'
import type { SnapshotMeta } from '../../../../lib/protocol/types.ts'
import { unobserved } from '../../../unobserved.ts'
import { writeAll } from '../../../disk/append.ts'
import { allocBlocks, alignUp } from '../../../disk/alignedBuffer.ts'
import { O_RDWR, O_CREAT, O_TRUNC, promisify, type FileSystem } from '../../../disk/fileSystem.ts'
import { draftOf, publish } from '../../../disk/publish.ts'
import type { IoThrottle } from './ioThrottle.ts'
import {
  encodeSnapshotHeader,
  encodeTrailer,
  CHUNK_BYTES,
  CHUNK_HEADER,
  encodeChunk,
  snapshotName,
  TRAILER,
  type Ending,
} from './snapshotFile.ts'
import type { OpenSnapshot } from './snapshotReader.ts'

/** Where to write snapshots, and how. */
export interface SnapshotLocation {
  readonly directory: string
  readonly logId: bigint
  /** Open flag for bypassing the page cache; 0 if the file system does not support that. */
  readonly directFlag: number
}

/** Bytes of one write without a throttle. Each write passes through another thread, which costs more than the disk. */
const UNTHROTTLED_BYTES = 8 * CHUNK_BYTES

/**
 * Writes the file of an unfinished snapshot, one write at a time. The writes bypass the page cache, because
 * flushing many pages at once would delay the log. Where that is not possible, each write is synced
 * separately. A write runs while the next chunks arrive, so a later call reports its error.
 */
export class SnapshotWriter {
  /** The chunks of the next write, with space for the trailer after them. */
  #chunks: Buffer
  /** The memory of the write in flight. */
  #spare: Buffer
  #writing = Promise.resolve()
  /** Where the current chunk begins. */
  #start = 0
  /** Bytes of the current chunk, header included. */
  #filled = CHUNK_HEADER
  #size = 0
  #position: number
  readonly #writeBytes: number

  private constructor(
    private readonly files: FileSystem,
    private readonly location: SnapshotLocation,
    private readonly fd: number,
    private readonly meta: SnapshotMeta,
    private readonly header: number,
    private throttle: IoThrottle | undefined,
  ) {
    this.#position = header
    this.#writeBytes = throttle === undefined ? UNTHROTTLED_BYTES : CHUNK_BYTES
    this.#chunks = allocBlocks(this.#writeBytes + TRAILER)
    this.#spare = allocBlocks(this.#writeBytes + TRAILER)
  }

  /** With a throttle, the writer rests after each chunk. */
  static async create(
    files: FileSystem,
    location: SnapshotLocation,
    meta: SnapshotMeta,
    throttle?: IoThrottle,
  ): Promise<SnapshotWriter> {
    const { directory, logId, directFlag } = location
    const fd = await files.open(draftPath(directory, meta), O_RDWR | O_CREAT | O_TRUNC | directFlag)
    const header = encodeSnapshotHeader({ logId, meta })
    const writer = new SnapshotWriter(files, location, fd, meta, header.length, throttle)
    await writer.#write(header, 0).catch(async (error: unknown) => {
      await writer.discard()
      throw error
    })
    return writer
  }

  /** Leaves out the rests from now on. */
  hurry(): void {
    this.throttle = undefined
  }

  /** Adds bytes to the snapshot. */
  async add(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const bytesThatFit = bytes.subarray(at, at + CHUNK_BYTES - this.#filled)
      this.#chunks.set(bytesThatFit, this.#start + this.#filled)
      this.#filled += bytesThatFit.length
      at += bytesThatFit.length
      if (this.#filled === CHUNK_BYTES) this.#completeChunk()
      if (this.#start === this.#writeBytes) await this.#startWrite()
    }
  }

  /** Makes the bytes durable. The result has the name for {@link publish}. */
  async finish(checksum: number, ending: Ending): Promise<OpenSnapshot> {
    const { files, fd, meta, header } = this
    const { directory, logId } = this.location
    if (this.#filled > CHUNK_HEADER) this.#completeChunk()
    const length = this.#start
    const size = this.#size
    const position = this.#position
    const end = this.#chunks.subarray(0, alignUp(length + TRAILER)).fill(0, length)
    encodeTrailer({ size, checksum }).copy(end, length)
    await this.#writing
    await this.#write(end, position)
    await files.truncate(fd, position + length + TRAILER)
    await files.sync(fd)
    const file = join(directory, snapshotName(meta.index, ending))
    return { file, logId, meta, size, checksum, header, fd }
  }

  /** Gives the finished file its name, durably. `attempt` runs each step, and may repeat it. */
  publish(file: string, attempt?: (step: () => Promise<void>) => Promise<void>): Promise<void> {
    const { files, meta } = this
    const { directory } = this.location
    return publish(files, draftPath(directory, meta), file, attempt)
  }

  /** Deletes the file. Opening the log would delete it, too. */
  async discard(): Promise<void> {
    await this.#writing.catch(() => undefined)
    await this.files.close(this.fd)
    await this.files.remove(draftPath(this.location.directory, this.meta)).catch(() => undefined)
  }

  /** Waits for the write in flight, and begins the next one. */
  async #startWrite(): Promise<void> {
    await this.#writing
    const [chunks, position] = [this.#chunks.subarray(0, this.#start), this.#position]
    const write = async (): Promise<void> => {
      await this.#write(chunks, position)
      if (this.location.directFlag === 0) await this.#sync()
    }
    this.#writing = unobserved(this.throttle?.run(write) ?? write())
    ;[this.#chunks, this.#spare] = [this.#spare, this.#chunks]
    this.#position += chunks.length
    this.#start = 0
  }

  /** Gives the current chunk its header, and begins the next one behind it. */
  #completeChunk(): void {
    const chunk = this.#chunks.subarray(this.#start, this.#start + this.#filled)
    encodeChunk(chunk, { logId: this.location.logId, index: this.meta.index, offset: this.#size })
    this.#size += chunk.length - CHUNK_HEADER
    this.#start += chunk.length
    this.#filled = CHUNK_HEADER
  }

  #write(bytes: Uint8Array, position: number): Promise<void> {
    return promisify((done) => writeAll(this.files, this.fd, bytes, position, done))
  }

  #sync(): Promise<void> {
    return promisify((done) => this.files.datasync(this.fd, done))
  }
}

const draftPath = (directory: string, { index }: SnapshotMeta): string =>
  draftOf(join(directory, snapshotName(index, 'snap')))
