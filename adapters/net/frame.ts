import { Arena } from '../../lib/protocol/support/arena.ts'
import { combineChecksums } from '../bytes/combineChecksums.ts'
import { shortCrc32 } from '../../lib/support/crc32.ts'
import { readU32, writeU32 } from '../../lib/protocol/support/integers.ts'

/**
 * What travels on a connection: a header, a head and a body. Only messages and their parts have a body.
 *
 * | at | bytes | what                                                         |
 * |----|-------|--------------------------------------------------------------|
 * | 0  | 4     | CRC-32 of everything from byte 4 to the end of the head      |
 * | 4  | 1     | version of this protocol                                     |
 * | 5  | 1     | kind of frame                                                |
 * | 6  | 4     | length of head and body together                             |
 * | 10 | 4     | length of the head                                           |
 * | 14 | 4     | CRC-32 of the body                                           |
 */
export interface Frame {
  readonly type: FrameType
  /** A view that is valid until the next call of {@link FrameReader.next}. */
  readonly head: Uint8Array
  /** In memory that is never written again. */
  readonly body: Uint8Array
  readonly bodyCrc: number
}

/** Bytes that do not follow the protocol. */
export interface Malformed {
  readonly type: 'malformed'
  readonly reason: string
}

export const malformed = (reason: string): Malformed => ({ type: 'malformed', reason })

export type FrameType = keyof typeof codes

const VERSION = 1
export const HEADER_BYTES = 18
/** Bytes of the length before the head of a message in parts. */
export const LENGTH_BYTES = 4

const codes = {
  hello: 1,
  welcome: 2,
  open: 3,
  refuse: 4,
  ping: 5,
  pong: 6,
  message: 7,
  challenge: 8,
  proof: 9,
  identity: 10,
  large: 11,
  part: 12,
  probe: 13,
} as const
const typeOfCode: ReadonlyMap<number, FrameType> = new Map(
  Object.entries(codes).map(([type, code]) => [code, type as FrameType]),
)

const NOTHING = new Uint8Array(0)

/** Writes the header at `start`, for a head that lies behind it and ends at `end`. */
export function writeHeader(
  into: Uint8Array,
  start: number,
  end: number,
  type: FrameType,
  bodyLength = 0,
  bodyCrc = 0,
): void {
  const headLength = end - start - HEADER_BYTES
  into[start + 4] = VERSION
  into[start + 5] = codes[type]
  writeU32(into, start + 6, headLength + bodyLength)
  writeU32(into, start + 10, headLength)
  writeU32(into, start + 14, bodyCrc)
  writeU32(into, start, shortCrc32(into.subarray(start + 4, end)))
}

/** A frame without a body. */
export function frame(type: FrameType, head: Uint8Array = NOTHING): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + head.length)
  bytes.set(head, HEADER_BYTES)
  writeHeader(bytes, 0, bytes.length, type)
  return bytes
}

interface Header {
  readonly type: FrameType
  readonly headLength: number
  readonly bodyLength: number
  readonly crc: number
  /** CRC of the header's own bytes. The CRC of the head continues it. */
  readonly ownCrc: number
  readonly bodyCrc: number
}

/** A message whose body arrives in parts. */
interface PartialMessage {
  readonly head: Uint8Array
  readonly length: number
  readonly body: Arena
  crc: number
}

/**
 * Cuts a stream of bytes into frames: `push` each chunk, then call `next` until it returns `undefined`.
 *
 * A body is copied once, to where it stays, so that no chunk outlives its frames. Heads are views. Lengths
 * are compared with `limit` before memory is reserved. A message in parts comes out as one frame, after
 * frames that arrived between its parts.
 */
export class FrameReader {
  #chunk: Uint8Array = NOTHING
  #at = 0
  /** Each header is copied here, because it may arrive in several chunks. */
  readonly #headerBytes = new Uint8Array(HEADER_BYTES)
  readonly #headerView = new DataView(this.#headerBytes.buffer)
  readonly #checkedBytes = this.#headerBytes.subarray(4)
  /** A head that arrives in several chunks. */
  #splitHead: Uint8Array | undefined
  /** Bytes that have arrived of the header, head or body that is being read. */
  #filled = 0
  #header: Header | undefined
  #head: Uint8Array | undefined
  #partial: PartialMessage | undefined

  /** @param limit Bytes of the longest head and body together. It may change between two frames. */
  constructor(
    public limit: number,
    private readonly bodies = new Arena(),
  ) {}

  /** Adds the next chunk. The one before must be used up. */
  push(chunk: Uint8Array): void {
    // A view of a `Buffer` costs several times as much as a plain one.
    this.#chunk = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
    this.#at = 0
  }

  /**
   * Returns the next frame, or `undefined` if it has not arrived completely. After `Malformed`, do not call
   * it again.
   */
  next(): Frame | Malformed | undefined {
    while (this.#at < this.#chunk.length) {
      const next = this.#next()
      const isPart = next?.type === 'large' || next?.type === 'part'
      const whole = isPart ? this.#joinParts(next) : next
      if (whole !== undefined) return whole
    }
    this.#chunk = NOTHING
    return undefined
  }

  /** Returns the whole message after its last part. */
  #joinParts({ type, head, body, bodyCrc }: Frame): Frame | Malformed | undefined {
    if (type === 'large') return this.#beginParts(head)
    const message = this.#partial!
    message.crc = combineChecksums(message.crc, bodyCrc, body.length)
    if (message.body.size < message.length) return undefined
    this.#partial = undefined
    return {
      type: 'message',
      head: message.head,
      body: message.body.take(),
      bodyCrc: message.crc,
    }
  }

  #beginParts(head: Uint8Array): Malformed | undefined {
    const length = head.length < LENGTH_BYTES ? 0 : readU32(head, 0)
    if (length === 0) return malformed('a message in parts without a body')
    if (this.#partial !== undefined)
      return malformed('a second message in parts before the first has ended')
    if (length + head.length > this.limit) {
      return malformed(`${length} bytes in parts: at most ${this.limit} are allowed`)
    }
    const body = new Arena(0)
    body.reserve(length)
    this.#partial = { head: new Uint8Array(head.subarray(LENGTH_BYTES)), length, body, crc: 0 }
    return undefined
  }

  #next(): Frame | Malformed | undefined {
    if (this.#header === undefined) {
      if (!this.#fill(this.#headerBytes)) return undefined
      const header = this.#readHeader()
      if (header.type === 'malformed') return header
      this.#header = header
    }
    const { type, headLength, bodyLength, crc, ownCrc, bodyCrc } = this.#header
    if (this.#head === undefined) {
      const head = this.#readHead(headLength)
      if (head === undefined) return undefined
      if (shortCrc32(head, ownCrc) !== crc) return malformed('the checksum of the head is wrong')
      // The head is a view on this chunk, and the body may take more chunks to arrive.
      this.#head = this.#at + bodyLength > this.#chunk.length ? new Uint8Array(head) : head
    }
    const body = bodyLength === 0 ? NOTHING : this.#readBody(type, bodyLength)
    if (body === undefined) return undefined
    if (bodyLength > 0 && shortCrc32(body) !== bodyCrc) {
      return malformed('the checksum of the body is wrong')
    }
    const head = this.#head
    this.#header = this.#head = undefined
    return { type, head, body, bodyCrc }
  }

  #readHeader(): Header | Malformed {
    const bytes = this.#headerBytes
    const view = this.#headerView
    const version = bytes[4]!
    if (version !== VERSION)
      return malformed(`unknown version ${version} of the protocol: expected ${VERSION}`)
    const type = typeOfCode.get(bytes[5]!)
    if (type === undefined) return malformed(`unknown frame type ${bytes[5]}`)
    const length = view.getUint32(6, true)
    const headLength = view.getUint32(10, true)
    const bodyLength = length - headLength
    if (length > this.limit) return malformed(`${length} bytes: at most ${this.limit} are allowed`)
    if (bodyLength < 0) return malformed(`a head of ${headLength} bytes in a frame of ${length}`)
    if (bodyLength > 0 && type !== 'message' && type !== 'part') {
      return malformed(`a body in a frame of type ${type}`)
    }
    if (type === 'part' && !this.#fitsPartial(bodyLength)) {
      return malformed(`a part of ${bodyLength} bytes, more than is missing`)
    }
    const ownCrc = shortCrc32(this.#checkedBytes)
    return {
      type,
      headLength,
      bodyLength,
      crc: view.getUint32(0, true),
      ownCrc,
      bodyCrc: view.getUint32(14, true),
    }
  }

  /** Returns the head, or `undefined` until all of it has arrived. */
  #readHead(size: number): Uint8Array | undefined {
    if (this.#splitHead === undefined && this.#at + size <= this.#chunk.length)
      return this.#cut(size)
    const head = (this.#splitHead ??= new Uint8Array(size))
    if (!this.#fill(head)) return undefined
    this.#splitHead = undefined
    return head
  }

  /** Copies the next bytes to `target`, and returns whether it is full. */
  #fill(target: Uint8Array): boolean {
    const piece = this.#cut(target.length - this.#filled)
    target.set(piece, this.#filled)
    this.#filled += piece.length
    if (this.#filled < target.length) return false
    this.#filled = 0
    return true
  }

  #fitsPartial(size: number): boolean {
    const { length = 0, body } = this.#partial ?? {}
    return size > 0 && size <= length - (body?.size ?? 0)
  }

  /** Parts of one message go to the same memory, one after another. */
  #readBody(type: FrameType, size: number): Uint8Array | undefined {
    const slab = type === 'part' ? this.#partial!.body : this.bodies
    const missing = size - this.#filled
    slab.reserve(missing)
    const piece = this.#cut(missing)
    slab.add(piece)
    this.#filled += piece.length
    if (this.#filled < size) return undefined
    this.#filled = 0
    return type === 'part' ? slab.bytes.subarray(slab.end - size, slab.end) : slab.take()
  }

  /** Returns up to `size` more bytes of the chunk, as a view. */
  #cut(size: number): Uint8Array {
    const piece = this.#chunk.subarray(this.#at, this.#at + size)
    this.#at += piece.length
    return piece
  }
}
