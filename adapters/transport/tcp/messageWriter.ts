import type { Message } from '../../../lib/protocol/messages.ts'
import { checksumAfter } from '../../bytes/checksums.ts'
import { dataViewOf } from '../../bytes/views.ts'
import { bodyLength, headLength, writeHead } from '../codec.ts'
import { HEADER_BYTES, writeHeader } from '../../net/frame.ts'

const SLAB_BYTES = 64 * 1024
/** Bodies of up to this size are copied behind their head. Larger ones are sent without a copy. */
const COPIED_BYTES = 4 * 1024

const NOTHING = new Uint8Array(0)

/**
 * Turns messages into a few pieces of memory for a socket: heads and small bodies together in a slab, large
 * bodies as they are.
 */
export class MessageWriter {
  #slab: Uint8Array = NOTHING
  #view = dataViewOf(NOTHING)
  #start = 0
  #end = 0
  #pieces: Uint8Array[] = []
  /** Bytes written since the last {@link finish}. */
  bytes = 0

  /** @param length Bytes of the body, if the caller knows them. */
  add(message: Message, length = bodyLength(message)): void {
    const isCopied = length <= COPIED_BYTES
    this.#reserve(HEADER_BYTES + headLength(message) + (isCopied ? length : 0))
    const start = this.#end
    const headEnd = writeHead(message, this.#slab, start + HEADER_BYTES, this.#view)
    this.#end = headEnd
    const crc = length === 0 ? 0 : this.#addBody(message, isCopied)
    writeHeader(this.#slab, start, headEnd, 'message', length, crc)
    this.bytes += headEnd - start + length
  }

  /** Adds a frame that is encoded already. */
  addFrame(...pieces: readonly Uint8Array[]): void {
    this.#cut()
    this.#pieces.push(...pieces)
    for (const { length } of pieces) this.bytes += length
  }

  /** Returns everything that was added since the last call. */
  finish(): Uint8Array[] {
    this.#cut()
    const pieces = this.#pieces
    this.#pieces = []
    this.bytes = 0
    return pieces
  }

  /** Returns the CRC of the body. */
  #addBody(message: Message, isCopied: boolean): number {
    if (!isCopied) this.#cut()
    let crc = 0
    for (const bytes of bodies(message)) {
      crc = checksumAfter(crc, bytes)
      if (isCopied) {
        this.#slab.set(bytes, this.#end)
        this.#end += bytes.length
      } else this.#pieces.push(bytes)
    }
    return crc
  }

  #reserve(size: number): void {
    if (this.#end + size <= this.#slab.length) return
    this.#cut()
    this.#slab = new Uint8Array(Math.max(size, SLAB_BYTES))
    this.#view = dataViewOf(this.#slab)
    this.#start = this.#end = 0
  }

  #cut(): void {
    if (this.#end > this.#start) this.#pieces.push(this.#slab.subarray(this.#start, this.#end))
    this.#start = this.#end
  }
}

export function bodies(message: Message): readonly Uint8Array[] {
  switch (message.type) {
    case 'append':
      return message.batches.map(({ bytes }) => bytes)
    case 'install':
    case 'forward':
      return [message.bytes]
    default:
      return []
  }
}
