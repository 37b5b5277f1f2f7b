import { LENGTH_BYTES } from '../../../lib/protocol/batch.ts'
import { readU32, writeU32 } from '../../../lib/protocol/support/integers.ts'
import { encodePiece, PieceDecoder } from '../../../lib/codec/statePieces.ts'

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
  #encoded: Iterator<Uint8Array> | undefined
  #bytes = new Uint8Array(0)
  /** Encoded bytes that no chunk contains yet are between `#start` and `#end`. */
  #start = 0
  #end = 0
  #isDone = false

  constructor(pieces: SnapshotPieces) {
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
    this.#encoded = encodePiece(value)
    this.#appendEncoded()
  }

  /** Returns whether the latest piece had another part. */
  #appendEncoded(): boolean {
    const piece = this.#encoded?.next().value as Uint8Array | undefined
    if (piece === undefined) return false
    this.#reserve(LENGTH_BYTES + piece.length)
    writeU32(this.#bytes, this.#end, piece.length)
    this.#bytes.set(piece, this.#end + LENGTH_BYTES)
    this.#end += LENGTH_BYTES + piece.length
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

/** Decodes the pieces of a state from chunks of bytes. */
export class ChunkDecoder {
  readonly #decoder = new PieceDecoder()
  /** The beginning of a piece that continues in the next chunk, with its length. */
  #part = new Uint8Array(0)
  #size = 0
  /** Bytes that `#part` needs: its length first, then the whole piece. */
  #wanted = LENGTH_BYTES

  constructor(private readonly onLargePiece?: (bytes: Uint8Array) => void) {}

  /** The length of the piece that continues in the next chunk. */
  get pendingBytes(): number {
    return this.#wanted - LENGTH_BYTES
  }

  /** Returns the pieces that end in this chunk. */
  decode(bytes: Uint8Array): unknown[] {
    const pieces: unknown[] = []
    for (let at = 0; at < bytes.length;) {
      const end = this.#size === 0 ? endOfPiece(bytes, at) : Infinity
      if (end <= bytes.length) {
        pieces.push(...this.#decoder.decode(bytes.subarray(at + LENGTH_BYTES, end)))
        at = end
      } else {
        const more = bytes.subarray(at, at + this.#wanted - this.#size)
        at += more.length
        if (this.#extendPart(more)) pieces.push(...this.#finishPart())
      }
    }
    return pieces
  }

  /** Returns whether the part is now complete, and needs `#finishPart`. */
  #extendPart(more: Uint8Array): boolean {
    if (this.#part.length < this.#wanted) {
      const part = this.#part.subarray(0, this.#size)
      this.#part = new Uint8Array(2 * this.#wanted)
      this.#part.set(part)
    }
    this.#part.set(more, this.#size)
    this.#size += more.length
    if (this.#size === LENGTH_BYTES) this.#wanted = endOfPiece(this.#part, 0)
    return this.#size === this.#wanted
  }

  #finishPart(): readonly unknown[] {
    const bytes = this.#part.subarray(LENGTH_BYTES, this.#size)
    if (bytes.length > CHUNK_BYTES) this.onLargePiece?.(bytes)
    const pieces = this.#decoder.decode(bytes)
    if (this.#part.length > CHUNK_BYTES) this.#part = new Uint8Array(0)
    this.#size = 0
    this.#wanted = LENGTH_BYTES
    return pieces
  }
}

/** Returns `Infinity` if the chunk ends within the length of the piece. */
const endOfPiece = (bytes: Uint8Array, at: number): number =>
  at + LENGTH_BYTES <= bytes.length ? at + LENGTH_BYTES + readU32(bytes, at) : Infinity
