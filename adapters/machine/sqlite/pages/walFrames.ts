// Reads SQLite's WAL and its index by their documented formats. SQLite itself checks the frames only after a crash.
import { endianness } from 'node:os'
import { fillFrom } from '../../../disk/blocking.ts'
import { COMMIT_MARK_OFFSET, FRAME_HEADER_BYTES, WAL_HEADER_BYTES } from '../files/walFile.ts'

const LITTLE_ENDIAN_MAGIC = 0x377f0682
const [SALT_OFFSET, SUM_OFFSET] = [16, 24]
const [FRAME_SALT_OFFSET, FRAME_SUM_OFFSET] = [8, 16]
const [INDEX_BYTES, INDEX_FRAMES_OFFSET, INDEX_SALT_OFFSET] = [48, 16, 32]
const INDEX_ATTEMPTED_OFFSET = 128

/** What SQLite has committed to its present WAL. */
export interface Committed {
  readonly salt: bigint
  readonly frames: number
  /** A checkpoint of any program may have copied so many frames. */
  readonly attempted: number
}

const index = Buffer.alloc(INDEX_ATTEMPTED_OFFSET + 4)

/** Reads the file `-shm`, which has its header twice. Returns `undefined` while the two differ. */
export function committedIn(shm: number): Committed | undefined {
  if (!fillFrom(shm, index, 0)) return
  if (index.compare(index, INDEX_BYTES, 2 * INDEX_BYTES, 0, INDEX_BYTES) !== 0) return
  const numberAt = (offset: number) => index[`readUInt32${endianness()}`](offset)
  return {
    salt: index.readBigUInt64BE(INDEX_SALT_OFFSET),
    frames: numberAt(INDEX_FRAMES_OFFSET),
    attempted: numberAt(INDEX_ATTEMPTED_OFFSET),
  }
}

export interface FrameHeader {
  /** From 0 on. */
  readonly page: number
  /** The pages of the database, if the frame ends a commit. Otherwise 0. */
  readonly pages: number
}

export interface Frame extends FrameHeader {
  /** Before 3.50.2, SQLite can commit frames without salt and checksum after a rollback to a savepoint. */
  readonly check: 'right' | 'wrong' | 'missing'
}

const NO_FRAME: FrameHeader = { page: -1, pages: 0 }

const headerIn = (frame: Buffer): FrameHeader => ({
  page: frame.readUInt32BE(0) - 1,
  pages: frame.readUInt32BE(COMMIT_MARK_OFFSET),
})

/** The frames of one WAL, from 0 on. */
export class WalFrames {
  readonly #header = Buffer.alloc(WAL_HEADER_BYTES)
  readonly #frame: Buffer
  readonly #seed = Buffer.alloc(8)

  constructor(
    private readonly fd: number,
    pageBytes: number,
  ) {
    this.#frame = Buffer.alloc(FRAME_HEADER_BYTES + pageBytes)
    fillFrom(fd, this.#header, 0)
  }

  get salt(): bigint {
    return this.#header.readBigUInt64BE(SALT_OFFSET)
  }

  /** The page of the frame that was read last. */
  get bytes(): Buffer {
    return this.#frame.subarray(FRAME_HEADER_BYTES)
  }

  readHeader(at: number): FrameHeader {
    const start = this.#seed
    return fillFrom(this.fd, start, this.#offsetOf(at)) ? headerIn(start) : NO_FRAME
  }

  read(at: number): Frame {
    const [frame, seed] = [this.#frame, this.#seed]
    const start = this.#offsetOf(at)
    const seedAt = at === 0 ? SUM_OFFSET : start - frame.length + FRAME_SUM_OFFSET
    if (!fillFrom(this.fd, frame, start) || !fillFrom(this.fd, seed, seedAt))
      return { ...NO_FRAME, check: 'wrong' }
    const { page, pages } = headerIn(frame)
    const [salt, sum] = [FRAME_SALT_OFFSET, FRAME_SUM_OFFSET].map((it) => frame.readBigUInt64BE(it))
    if (salt === this.salt && this.#hasItsSum()) return { page, pages, check: 'right' }
    const isMissing = page >= 0 && ((salt === 0n && sum === 0n) || seed.readBigUInt64BE() === 0n)
    return { page, pages, check: isMissing ? 'missing' : 'wrong' }
  }

  #offsetOf(at: number): number {
    return WAL_HEADER_BYTES + at * this.#frame.length
  }

  /** The checksum continues that of the frame before, over the first 8 bytes and the page. */
  #hasItsSum(): boolean {
    const frame = this.#frame
    const words = new DataView(frame.buffer, frame.byteOffset, frame.length)
    const isLittle = this.#header.readUInt32BE(0) === LITTLE_ENDIAN_MAGIC
    let [first, second] = [this.#seed.readInt32BE(0), this.#seed.readInt32BE(4)]
    for (let at = 0; at < frame.length; at = at === 0 ? FRAME_HEADER_BYTES : at + 8) {
      first = (first + words.getInt32(at, isLittle) + second) | 0
      second = (second + words.getInt32(at + 4, isLittle) + first) | 0
    }
    return (
      first === words.getInt32(FRAME_SUM_OFFSET) && second === words.getInt32(FRAME_SUM_OFFSET + 4)
    )
  }
}
