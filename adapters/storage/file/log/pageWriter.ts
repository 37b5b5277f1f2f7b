import { alignDown, alignUp } from '../../../disk/alignedBuffer.ts'

/** Initial size of the buffer: enough for the records of a light load. */
const INITIAL_BYTES = 64 << 10

/** Up to this size, a new buffer has room to spare. */
const ROOMY_BYTES = 1 << 20

/** A larger buffer is replaced by a small one after a large record. */
const MAX_KEPT_BYTES = 8 << 20

/** Returns a plain array, because views of a `Buffer` cost several times as much. */
const allocate = (length: number): Uint8Array => new Uint8Array(alignUp(length))

/**
 * Buffer of the next write, in whole blocks. It begins with the existing bytes of the block where the last
 * record ended, and ends with zeros.
 */
export class PageWriter {
  #bytes = allocate(INITIAL_BYTES)
  /** Bytes of the first block that the file has already. */
  #kept = 0

  /** @param file Content of the file, from any block border on. */
  constructor(file: Uint8Array) {
    this.start(file)
  }

  /** Returns the place in the buffer for a record of `length` bytes. */
  reserve(length: number): Uint8Array {
    const needed = alignUp(this.#kept + length)
    const isTooLarge = this.#bytes.length > MAX_KEPT_BYTES && needed <= MAX_KEPT_BYTES
    if (needed > this.#bytes.length || isTooLarge) {
      const old = this.#bytes.subarray(0, this.#kept)
      this.#bytes = allocate(Math.max(needed, Math.min(2 * needed, ROOMY_BYTES)))
      this.#bytes.set(old)
    }
    return this.#bytes.subarray(this.#kept, this.#kept + length)
  }

  /** Returns the blocks to write for a record of `length` bytes. */
  blocks(length: number): Uint8Array {
    const end = this.#kept + length
    return this.#bytes.subarray(0, alignUp(end)).fill(0, end)
  }

  /** Moves on after a record of `length` bytes was written. */
  advance(length: number): void {
    const end = this.#kept + length
    const lastBlock = alignDown(end)
    if (lastBlock > 0) this.#bytes.copyWithin(0, lastBlock, end)
    this.#kept = end - lastBlock
  }

  /** The next record begins where `file` ends. */
  start(file: Uint8Array): void {
    const last = file.subarray(alignDown(file.length))
    this.#bytes.set(last)
    this.#kept = last.length
  }
}
