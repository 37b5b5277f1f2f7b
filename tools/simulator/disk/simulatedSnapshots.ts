import { InvariantError } from '../../../lib/protocol/errors.ts'
import type { ChunkRead, DiskEvent, ReadChunk, WriteChunk } from '../../../lib/protocol/storage.ts'
import type { SnapshotMeta, Millis } from '../../../lib/protocol/types.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import type { VirtualClock } from '../time/virtualClock.ts'
import { SerialQueue } from '../time/serialQueue.ts'
import type { DiskImage } from './diskImage.ts'

/** The disk that a snapshot store belongs to. */
export interface SnapshotHost {
  /** Returns how long it takes to write or read this chunk. */
  durationOf(request: WriteChunk | ReadChunk): Millis
  isFull(): boolean
  /** Whether the sync of a complete snapshot fails. The disk has failed then. */
  failsSync(): boolean
  /** The snapshot is damaged. The disk has failed. */
  failRead(): void
  emit(fact: DiskEvent): void
  /** A snapshot is durable. */
  onStored(mark: SnapshotMeta): void
  /** A prepared bit has flipped. */
  onCorrupted(): void
}

interface Draft {
  readonly mark: SnapshotMeta
  readonly bytes: Uint8Array
}

/**
 * Snapshots on a simulated disk. Chunks are written one after the other, and read one after the other, while
 * saves continue. A power failure loses an incomplete snapshot.
 */
export class SimulatedSnapshotStore {
  /** Completed snapshots: the server's own, and those of other servers. */
  readonly counts = { taken: 0, installed: 0 }
  readonly #writes: SerialQueue<WriteChunk>
  readonly #reads: SerialQueue<ReadChunk>
  #draft: Draft | undefined
  #corruptsNext = false

  constructor(
    clock: VirtualClock,
    private readonly image: DiskImage,
    private readonly host: SnapshotHost,
    private readonly chunkBytes: number,
  ) {
    const durationOf = (request: WriteChunk | ReadChunk): Millis => host.durationOf(request)
    this.#writes = new SerialQueue(clock, durationOf, (chunk: WriteChunk) => this.#write(chunk))
    this.#reads = new SerialQueue(clock, durationOf, (request: ReadChunk) => this.#read(request))
  }

  write(chunk: WriteChunk): void {
    this.#writes.push(chunk)
  }

  read(request: ReadChunk): void {
    this.#reads.push(request)
  }

  stall(isStalled: boolean): void {
    this.#writes.stall(isStalled)
    this.#reads.stall(isStalled)
  }

  /** Flips a bit in the next snapshot from another server, when its last chunk arrives. */
  corruptNext(garbles: boolean): void {
    this.#corruptsNext = garbles
  }

  /** Handles a power failure. A snapshot whose last chunk is being written may survive. */
  lose(keepsLast: () => boolean): void {
    const last = this.#writes.first
    this.#writes.clear()
    this.#reads.clear()
    if (last?.isLast === true && !this.host.isFull() && keepsLast()) {
      this.#finish(this.#append(last), last.checksum)
    }
    this.#draft = undefined
  }

  #write(chunk: WriteChunk): void {
    const { mark, isLast } = chunk
    const refused = { type: 'chunkRefused', index: mark.index } as const
    const draft = this.#append(chunk)
    this.#draft = isLast ? undefined : draft
    if (this.host.isFull()) {
      this.#draft = undefined
      return this.host.emit(refused)
    }
    if (isLast && this.host.failsSync()) return
    const isWhole = !isLast || this.#finish(this.#corrupt(chunk, draft), chunk.checksum)
    const end = draft.bytes.length
    this.host.emit(isWhole ? { type: 'chunkWritten', index: mark.index, end, isLast } : refused)
  }

  #append({ mark, offset, bytes }: WriteChunk): Draft {
    if (offset === 0) {
      this.image.checkNotOlder(mark)
      // Copy the bytes: they are valid only until the chunk is acknowledged.
      return { mark, bytes: bytes.slice() }
    }
    const draft = this.#draft
    if (draft?.mark.index !== mark.index || draft.bytes.length !== offset) {
      throw new InvariantError(`a chunk at ${offset} of snapshot ${mark.index} is out of order`)
    }
    return { mark, bytes: concat(draft.bytes, bytes) }
  }

  #corrupt({ checksum }: WriteChunk, draft: Draft): Draft {
    if (checksum === undefined || !this.#corruptsNext || draft.bytes.length === 0) return draft
    this.#corruptsNext = false
    this.host.onCorrupted()
    return { ...draft, bytes: draft.bytes.map((byte, i) => (i === 0 ? byte ^ 1 : byte)) }
  }

  /** Makes the snapshot durable if it has the expected checksum. */
  #finish({ mark, bytes }: Draft, expected?: number): boolean {
    const checksum = crc32(bytes)
    if (expected !== undefined && expected !== checksum) return false
    this.image.store({ mark, bytes, checksum })
    this.counts[expected === undefined ? 'taken' : 'installed']++
    this.host.onStored(mark)
    return true
  }

  #read(request: ReadChunk): void {
    const { snapshot } = this.image
    const { index, offset } = request
    if (snapshot?.mark.index !== index || offset > snapshot.bytes.length) {
      return this.host.emit(chunkRead(request, undefined, false, undefined))
    }
    if (this.image.isDamaged) return this.host.failRead()
    const bytes = snapshot.bytes.subarray(offset, offset + this.chunkBytes)
    const isLast = offset + bytes.length === snapshot.bytes.length
    this.host.emit(chunkRead(request, bytes, isLast, isLast ? snapshot.checksum : undefined))
  }
}

const chunkRead = (
  { reader, index, offset }: ReadChunk,
  bytes: Uint8Array | undefined,
  isLast: boolean,
  checksum: number | undefined,
): ChunkRead => ({ type: 'chunkRead', reader, index, offset, bytes, isLast, checksum })

function concat(before: Uint8Array, after: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(before.length + after.length)
  bytes.set(before)
  bytes.set(after, before.length)
  return bytes
}
