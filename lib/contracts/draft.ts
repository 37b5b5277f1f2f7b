import type { ChunkRead, ReadChunk, WriteChunk } from '../protocol/storage.ts'

/** Reads the snapshot that is being written. No server has this id. */
export const DRAFT_READER = '\0draft'

export const CHUNK_RULE =
  'Chunks are read with other boundaries than they were written with, so an operator must convert each byte by its position in the snapshot, and undo that in `chunkRead`. ' +
  'To compress or encrypt snapshots, convert the values in `storageOn`'

/** A copy of the latest bytes of an unfinished snapshot. */
export class Draft {
  #chunks: Pick<WriteChunk, 'offset' | 'bytes'>[] = []

  /** A read ends at the next multiple of `readBytes`, as it will when the snapshot is stored. */
  constructor(readonly readBytes: number) {}

  get end(): number {
    const last = this.#chunks.at(-1)
    return last === undefined ? 0 : last.offset + last.bytes.length
  }

  add({ offset, bytes }: WriteChunk): void {
    if (offset === 0) this.clear()
    // The reader lags by less than one read.
    while ((this.#chunks[1]?.offset ?? offset) <= offset - this.readBytes) this.#chunks.shift()
    this.#chunks.push({ offset, bytes: new Uint8Array(bytes) })
  }

  clear(): void {
    this.#chunks = []
  }

  has(offset: number, bytes: Uint8Array): boolean {
    const own = this.#copy(offset, bytes.length)
    for (let i = 0; i < bytes.length; i++) if (bytes[i] !== own?.[i]) return false
    return true
  }

  read({ reader, index, offset }: ReadChunk): ChunkRead {
    const bytes = this.#copy(offset, this.readBytes - (offset % this.readBytes))
    return { type: 'chunkRead', reader, index, offset, bytes, isLast: false, checksum: undefined }
  }

  #copy(start: number, length: number): Uint8Array | undefined {
    const end = Math.min(start + length, this.end)
    if (start >= end || start < this.#chunks[0]!.offset) return undefined
    const copy = new Uint8Array(end - start)
    for (const { offset, bytes } of this.#chunks) {
      const from = Math.max(start, offset)
      if (from < end) copy.set(bytes.subarray(from - offset, end - offset), from - start)
    }
    return copy
  }
}
