import type { BackupSource } from './types.ts'

/** Reads exact numbers of bytes from chunks of any size. */
export class ByteReader {
  /** Bytes that `read` has returned. */
  offset = 0

  readonly #chunks: AsyncIterator<Uint8Array> | Iterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array()

  constructor(source: BackupSource) {
    const chunks = ArrayBuffer.isView(source) ? [source] : source
    this.#chunks =
      Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]()
  }

  /** Resolves with fewer bytes only at the end. */
  async read(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length)
    let filled = 0
    while (filled < length) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next()
        if (next.done) break
        if (!ArrayBuffer.isView(next.value))
          throw new TypeError(`expected bytes, and got a ${typeof next.value}: set no encoding`)
        this.#rest = next.value
      }
      const part = this.#rest.subarray(0, length - filled)
      this.#rest = this.#rest.subarray(part.length)
      bytes.set(part, filled)
      filled += part.length
    }
    this.offset += filled
    return bytes.subarray(0, filled)
  }

  async close(): Promise<void> {
    await this.#chunks.return?.()
  }
}
