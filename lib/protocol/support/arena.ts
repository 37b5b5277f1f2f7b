const NOTHING = new Uint8Array(0)
const SMALLEST = 64 * 1024
const LARGEST = 64 * 1024 * 1024

/** One part keeps its whole array alive. Small parts would take hours to fill the largest, long after most were dropped. */
const PARTS_PER_ARRAY = 4096

/**
 * Allocates many small arrays that live long, such as the entries of the log, as parts of a few large ones. So the garbage collector
 * runs less often. Each large array is as long as all earlier ones together, from 64 KiB to 64 MiB, but has space for only about
 * `PARTS_PER_ARRAY` parts of the recent size. It is freed when none of its parts is in use any more.
 */
export class Arena {
  /** Write only after `end`, and only as much as was reserved. */
  bytes = NOTHING
  /** The end of the open part. */
  end = 0
  #start = 0
  #total = 0
  /** The parts that were taken from the latest array. */
  #parts = 0
  #partBytes = 0

  /** The most and the fewest bytes to allocate in advance. With 0, the arena holds no memory between two parts. */
  constructor(
    private readonly largest = LARGEST,
    private readonly smallest = SMALLEST,
  ) {}

  /** Bytes of the open part. */
  get size(): number {
    return this.end - this.#start
  }

  /** Makes space for `size` more bytes in the open part, which may move to another array. */
  reserve(size: number): void {
    if (this.end + size <= this.bytes.length) return
    const meanPart = Math.ceil((this.#partBytes + this.size + size) / (this.#parts + 1))
    this.#total = Math.min(this.#total, PARTS_PER_ARRAY * meanPart)
    this.#parts = this.#partBytes = 0
    const open = this.bytes.subarray(this.#start, this.end)
    const wanted = Math.min(this.largest, Math.max(this.smallest, this.#total))
    // The rest of an array would not fit another part of this size.
    const isAlone = open.length === 0 && 2 * size > wanted
    this.bytes = new Uint8Array(isAlone ? size : Math.max(wanted, open.length + size))
    this.bytes.set(open)
    this.#total += this.bytes.length
    this.#start = 0
    this.end = open.length
  }

  /** Appends to the open part. Needs reserved space. */
  add(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.end)
    this.end += bytes.length
  }

  /** Ends the open part and returns it. Its bytes never change again. */
  take(): Uint8Array {
    const piece = this.bytes.subarray(this.#start, this.end)
    if (this.end === this.bytes.length) {
      this.bytes = NOTHING
      this.end = 0
    }
    this.#start = this.end
    this.#parts++
    this.#partBytes += piece.length
    return piece
  }
}
