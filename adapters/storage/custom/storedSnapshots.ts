import type {
  ChunkRead,
  ChunkRefused,
  ChunkWritten,
  Notice,
  ReadChunk,
  WriteChunk,
} from '../../../lib/protocol/storage.ts'
import type { SnapshotMeta } from '../../../lib/protocol/types.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import {
  appendChunk,
  isComplete,
  lostChunk,
  missingChunk,
  type PartialSnapshot,
} from '../chunks.ts'
import type { KeyValueStore } from './keyValueStore.ts'
import {
  damaged,
  keyOf,
  numberOf,
  readAll,
  readJson,
  readRecord,
  seal,
  sealJson,
  type Changes,
} from './records.ts'

const SNAPSHOT = 'raft/snapshot'
const CHUNK_BYTES = 256 * 1024

/** One of two places for chunks. A new snapshot fills one while the latest stays in the other. */
interface Slot {
  readonly prefix: 'raft/chunks/a/' | 'raft/chunks/b/'
  /** Where each stored chunk begins. */
  readonly offsets: number[]
}

type Snapshot = PartialSnapshot & Slot

const slotBeside = (used: Slot | undefined): Slot => ({
  prefix: used?.prefix === 'raft/chunks/a/' ? 'raft/chunks/b/' : 'raft/chunks/a/',
  offsets: [],
})

function clear({ prefix, offsets }: Slot, changes: Changes): void {
  for (const offset of offsets.splice(0)) changes.set(keyOf(prefix, offset), undefined)
}

/** The latest snapshot in a database, and the one that is being written. */
export class StoredSnapshots {
  #latest: Snapshot | undefined
  #draft: PartialSnapshot | undefined
  #slot = slotBeside(undefined)

  get meta(): SnapshotMeta | undefined {
    return this.#latest?.meta
  }

  async load(store: KeyValueStore): Promise<void> {
    this.#latest = await readJson<Snapshot>(store, SNAPSHOT)
    this.#slot = slotBeside(this.#latest)
    // The next snapshot deletes the chunks of one that a crash interrupted.
    for await (const [key] of await readAll(store, this.#slot.prefix))
      this.#slot.offsets.push(numberOf(key))
  }

  write(chunk: WriteChunk, changes: Changes): ChunkWritten | ChunkRefused {
    const { mark, offset, bytes, isLast } = chunk
    const draft = appendChunk(this.#draft, chunk, this.meta, crc32)
    this.#draft = isLast ? undefined : draft
    if (offset === 0) clear(this.#slot, changes)
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      this.#slot.offsets.push(offset + at)
      changes.set(keyOf(this.#slot.prefix, offset + at), seal(bytes.subarray(at, at + CHUNK_BYTES)))
    }
    if (isLast && !isComplete(draft, chunk)) {
      clear(this.#slot, changes)
      return { type: 'chunkRefused', index: mark.index }
    }
    if (isLast) this.#replaceLatest(draft, changes)
    return { type: 'chunkWritten', index: mark.index, end: draft.end, isLast }
  }

  #replaceLatest(draft: PartialSnapshot, changes: Changes): void {
    if (this.#latest !== undefined) clear(this.#latest, changes)
    this.#latest = { ...draft, ...this.#slot }
    this.#slot = slotBeside(this.#latest)
    changes.set(SNAPSHOT, sealJson(this.#latest))
  }

  async read(store: KeyValueStore, request: ReadChunk): Promise<(ChunkRead | Notice)[]> {
    try {
      return [await this.#read(store, request)]
    } catch (error) {
      const problem = `the snapshot in the database is unusable at offset ${request.offset}`
      return lostChunk(request, problem, error)
    }
  }

  async #read(store: KeyValueStore, request: ReadChunk): Promise<ChunkRead> {
    const { reader, index, offset } = request
    const latest = this.#latest
    if (latest?.meta.index !== index || offset > latest.end) return missingChunk(request)
    const start = latest.offsets.findLast((start) => start <= offset) ?? 0
    const key = keyOf(latest.prefix, start)
    const stored = latest.end === 0 ? new Uint8Array(0) : await readRecord(store, key)
    if (stored === undefined) throw damaged(`${key} is missing`)
    const bytes = stored.subarray(offset - start)
    const isLast = offset + bytes.length === latest.end
    const checksum = isLast ? latest.checksum : undefined
    const size = offset === 0 && !isLast && { size: latest.end }
    return { type: 'chunkRead', reader, index, offset, bytes, isLast, checksum, ...size }
  }
}
