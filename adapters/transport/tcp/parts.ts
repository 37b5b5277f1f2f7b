import type { Envelope } from '../../../lib/protocol/messages.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import { bodyLength, headLength, writeHead } from '../codec.ts'
import { writeU32 } from '../../../lib/protocol/support/integers.ts'
import { HEADER_BYTES, LENGTH_BYTES, writeHeader } from '../../net/frame.ts'
import { bodies } from './messageWriter.ts'

/** Bytes of a body in one frame. */
export const PART_BYTES = 256 * 1024

/** A message whose body is sent in parts, so that other messages can go between them. */
export class Parts {
  readonly #bodies: readonly Uint8Array[]
  /** The body to go on with, and the position in it. */
  #next = 0
  #at = 0

  constructor(readonly envelope: Envelope) {
    this.#bodies = bodies(envelope.message).filter(({ length }) => length > 0)
  }

  get isOver(): boolean {
    return this.#next === this.#bodies.length
  }

  /** Returns the frame before the parts, with the length of the body and the head of the message. */
  begin(): Uint8Array {
    const { message } = this.envelope
    const start = HEADER_BYTES + LENGTH_BYTES
    const bytes = new Uint8Array(start + headLength(message))
    writeU32(bytes, HEADER_BYTES, bodyLength(message))
    writeHead(message, bytes, start)
    writeHeader(bytes, 0, bytes.length, 'large')
    return bytes
  }

  /** Returns the frame with the next part. */
  next(): Uint8Array[] {
    const header = new Uint8Array(HEADER_BYTES)
    const frame: Uint8Array[] = [header]
    let length = 0
    let crc = 0
    while (length < PART_BYTES && !this.isOver) {
      const piece = this.#cut(PART_BYTES - length)
      crc = crc32(piece, crc)
      length += piece.length
      frame.push(piece)
    }
    writeHeader(header, 0, HEADER_BYTES, 'part', length, crc)
    return frame
  }

  #cut(size: number): Uint8Array {
    const body = this.#bodies[this.#next]!
    const piece = body.subarray(this.#at, this.#at + size)
    this.#at += piece.length
    if (this.#at === body.length) {
      this.#next++
      this.#at = 0
    }
    return piece
  }
}
