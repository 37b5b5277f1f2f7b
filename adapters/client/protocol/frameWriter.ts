import { Arena } from '../../../lib/protocol/support/arena.ts'
import { shortCrc32 } from '../../../lib/support/crc32.ts'
import { writeU32, writeU64 } from '../../../lib/protocol/support/integers.ts'
import { HEADER_BYTES, writeHeader } from '../../net/frame.ts'

const FRAME_BYTES = 32 * 1024

/** Each frame begins with so much memory of its own, so that an idle connection holds none. */
const FIRST_BYTES = 256

export function frameWithoutItems(...head: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + 8 * head.length)
  head.forEach((number, i) => writeU64(bytes, HEADER_BYTES + 8 * i, number))
  writeHeader(bytes, 0, bytes.length, 'message')
  return bytes
}

/** Collects the items of one turn of the event loop in one frame. */
export class FrameWriter {
  #slab = new Arena(2 * FRAME_BYTES, FIRST_BYTES)

  constructor(private readonly headBytes = 0) {}

  /** Bytes of the open frame; 0 if it has no items. */
  get size(): number {
    return this.#slab.size
  }

  /**
   * Whether the next item should begin another frame. The other end cannot use a frame before all of it has
   * arrived.
   */
  get isFull(): boolean {
    return this.size > FRAME_BYTES
  }

  /** Begins an item. `size` is the number of its bytes, without those of {@link writeBytes}. */
  item(code: number, id: number, size: number): void {
    const slab = this.#slab
    if (slab.size === 0) {
      slab.reserve(HEADER_BYTES + this.headBytes + 5 + size)
      slab.end += HEADER_BYTES + this.headBytes
    } else slab.reserve(5 + size)
    slab.bytes[slab.end++] = code
    this.u32(id)
  }

  u8(value: number): void {
    this.#slab.bytes[this.#slab.end++] = value
  }

  u32(value: number): void {
    writeU32(this.#slab.bytes, this.#slab.end, value)
    this.#slab.end += 4
  }

  u53(value: number): void {
    writeU64(this.#slab.bytes, this.#slab.end, value)
    this.#slab.end += 8
  }

  /** Writes a byte string after its length. */
  writeBytes(bytes: Uint8Array): void {
    this.#slab.reserve(4 + bytes.length)
    this.u32(bytes.length)
    this.#slab.add(bytes)
  }

  /** Ends the frame. `head` are the integers that it begins with. */
  finish(...head: readonly number[]): Uint8Array {
    const frame = this.#slab.take()
    const end = HEADER_BYTES + this.headBytes
    head.forEach((number, i) => writeU64(frame, HEADER_BYTES + 8 * i, number))
    writeHeader(frame, 0, end, 'message', frame.length - end, shortCrc32(frame.subarray(end)))
    this.#slab = new Arena(2 * FRAME_BYTES, FIRST_BYTES)
    return frame
  }
}
