import { LENGTH_BYTES } from '../../../lib/protocol/batch.ts'
import { readU32, writeU32 } from '../../../lib/protocol/support/integers.ts'
import type { LongPiece, Spare } from '../../../lib/codec/longPieces.ts'
import { encodeLongPiece, PieceDecoder } from '../../../lib/codec/statePieces.ts'

/** Bytes of a chunk. */
const CHUNK_BYTES = 256 * 1024

/** The values that `machine.snapshot()` yields. */
export type SnapshotPieces = Iterable<unknown> | AsyncIterable<unknown>

/**
 * Encodes the pieces of a state into chunks of bytes, one for each call of `next`. All chunks use the same memory, so a
 * chunk is valid until the next call. With new memory for each chunk, the garbage collector would search the whole
 * state every few chunks.
 */
export class ChunkEncoder {
  readonly #iterator: Iterator<unknown> | AsyncIterator<unknown>
  /** What is left of the latest piece, which has several parts if it has tables. */
  #encoded: Iterator<Uint8Array | LongPiece, undefined> | undefined
  /** What is left of a long piece. */
  #parts: Iterator<Uint8Array, undefined> | undefined
  #bytes = new Uint8Array(0)
  /** Encoded bytes that no chunk contains yet are between `#start` and `#end`. */
  #start = 0
  #end = 0
  #isDone = false

  constructor(
    pieces: SnapshotPieces,
    private readonly spare?: () => Spare,
  ) {
    this.#iterator =
      Symbol.iterator in pieces ? pieces[Symbol.iterator]() : pieces[Symbol.asyncIterator]()
  }

  /** Calls `give` with the next chunk, or `fail` with the error of the machine. */
  next(give: (bytes: Uint8Array, isLast: boolean) => void, fail: (error: unknown) => void): void {
    try {
      while (!this.#isDone && this.#end - this.#start <= CHUNK_BYTES) {
        if (this.#appendEncoded()) continue
        const step = this.#iterator.next()
        if ('then' in step) {
          step.then((result) => this.#append(result)).then(() => this.next(give, fail), fail)
          return
        }
        this.#append(step)
      }
    } catch (error) {
      return fail(error)
    }
    const start = this.#start
    this.#start = Math.min(start + CHUNK_BYTES, this.#end)
    give(this.#bytes.subarray(start, this.#start), this.#isDone && this.#start === this.#end)
  }

  close(): void {
    if (this.#isDone) return
    this.#isDone = true
    // An error of the generator's cleanup does not matter any more.
    const end = async (): Promise<unknown> => this.#iterator.return?.()
    end().catch(() => undefined)
  }

  #append({ done, value }: IteratorResult<unknown>): void {
    if (done === true) {
      this.#isDone = true
      return
    }
    this.#encoded = encodeLongPiece(value, this.spare)
    this.#appendEncoded()
  }

  /** Returns whether the latest piece had another part. */
  #appendEncoded(): boolean {
    const part = this.#parts?.next().value
    if (part !== undefined) return this.#appendBytes(part)
    this.#parts = undefined
    const piece = this.#encoded?.next().value
    if (piece === undefined) return false
    this.#reserve(LENGTH_BYTES)
    writeU32(this.#bytes, this.#end, piece.length)
    this.#end += LENGTH_BYTES
    if (!('parts' in piece)) return this.#appendBytes(piece)
    this.#parts = piece.parts()
    return true
  }

  #appendBytes(bytes: Uint8Array): true {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#end)
    this.#end += bytes.length
    return true
  }

  /** Makes space after `#end`, and reuses that of earlier chunks. */
  #reserve(size: number): void {
    if (this.#end + size <= this.#bytes.length) return
    const rest = this.#bytes.subarray(this.#start, this.#end)
    if (rest.length + size > this.#bytes.length)
      this.#bytes = new Uint8Array(2 * (rest.length + size))
    this.#bytes.set(rest)
    this.#start = 0
    this.#end = rest.length
  }
}

/** Decodes the pieces of a state from chunks of bytes. A long piece is decoded as its chunks arrive. */
export class ChunkDecoder {
  readonly #decoder = new PieceDecoder()
  /** What has arrived of a length or a piece that continues in the next chunk, and is not decoded yet. */
  #part = new Uint8Array(0)
  #size = 0
  /** Bytes that `#part` needs for the next step. */
  #wanted = LENGTH_BYTES
  /** Bytes of the present piece that are not decoded yet, once its length is known. */
  #left: number | undefined

  /** The bytes that the next step decodes at once. */
  get pendingBytes(): number {
    return this.#left === undefined ? 0 : this.#wanted
  }

  /** Returns the pieces that end in this chunk. */
  decode(bytes: Uint8Array): unknown[] {
    const pieces: unknown[] = []
    for (let at = 0; at < bytes.length;) {
      const isBetween = this.#size === 0 && this.#left === undefined
      const end = isBetween ? endOfPiece(bytes, at) : Infinity
      if (end <= bytes.length) {
        pieces.push(...this.#decoder.decode(bytes.subarray(at + LENGTH_BYTES, end)))
        at = end
      } else {
        const more = bytes.subarray(at, at + this.#wanted - this.#size)
        at += more.length
        this.#extendPart(more)
        while (this.#size === this.#wanted) pieces.push(...this.#decodePart())
      }
    }
    return pieces
  }

  #extendPart(more: Uint8Array): void {
    const size = this.#size + more.length
    // A damaged length must not reserve memory for bytes that never come.
    if (this.#part.length < size) {
      const part = this.#part.subarray(0, this.#size)
      this.#part = new Uint8Array(Math.min(this.#wanted, 8 * size))
      this.#part.set(part)
    }
    this.#part.set(more, this.#size)
    this.#size = size
  }

  #decodePart(): readonly unknown[] {
    const bytes = this.#part.subarray(0, this.#size)
    if (this.#left === undefined) {
      this.#left = readU32(bytes, 0)
      this.#size = 0
      this.#wanted = Math.min(this.#left, CHUNK_BYTES)
      return []
    }
    const { pieces, used, wanted } = this.#decoder.decodePart(bytes, this.#left)
    this.#size -= used
    if (this.#part.length > CHUNK_BYTES && used > 0) this.#part = bytes.slice(used)
    else this.#part.copyWithin(0, used, bytes.length)
    this.#left = this.#left - used || undefined
    // A step of several values, such as a long regular expression, begins again until they have all arrived.
    const next = Math.max(CHUNK_BYTES, wanted, 2 * this.#size)
    this.#wanted = this.#left === undefined ? LENGTH_BYTES : Math.min(this.#left, next)
    return pieces
  }
}

/** Returns `Infinity` if the chunk ends within the length of the piece. */
const endOfPiece = (bytes: Uint8Array, at: number): number =>
  at + LENGTH_BYTES <= bytes.length ? at + LENGTH_BYTES + readU32(bytes, at) : Infinity
