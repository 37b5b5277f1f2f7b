import { readFloat32, readFloat64, readU16, readU32 } from './numbers.ts'
import { readText } from './utf8.ts'

/** Recent names of fields: most objects have the same ones. */
const NAMES = new Array<string>(1024).fill('')

/** Reads bytes in order, and never beyond the end. */
export class Input {
  #bytes: Uint8Array = new Uint8Array(0)
  #at = 0
  #end = 0

  begin(bytes: Uint8Array, start: number, end: number): void {
    this.#bytes = bytes
    this.#at = start
    this.#end = end
  }

  /** Releases the bytes. */
  finish(): void {
    this.#bytes = NOTHING
  }

  /** Bytes that are not read yet. */
  get left(): number {
    return this.#end - this.#at
  }

  /** Returns the next byte without reading it. */
  get next(): number {
    return this.#bytes[this.#at]!
  }

  /** Whether the next value is an extension of this type. */
  isNext(form: number, type: number): boolean {
    return this.next === form && this.#bytes[this.#at + 1] === type
  }

  /** Returns the position before the skipped bytes. */
  skip(size: number): number {
    const at = this.#at
    if (size > this.left) throw new RangeError('the bytes end within a value')
    this.#at = at + size
    return at
  }

  u8(): number {
    return this.#bytes[this.skip(1)]!
  }

  u16(): number {
    return readU16(this.#bytes, this.skip(2))
  }

  u32(): number {
    return readU32(this.#bytes, this.skip(4))
  }

  float32(): number {
    return readFloat32(this.#bytes, this.skip(4))
  }

  float64(): number {
    return readFloat64(this.#bytes, this.skip(8))
  }

  /** Returns a view, not a copy: a plain `Uint8Array` on every platform. */
  view(size: number): Uint8Array {
    const at = this.skip(size)
    const { buffer, byteOffset } = this.#bytes
    return new Uint8Array(buffer, byteOffset + at, size)
  }

  text(size: number, keepsLoneSurrogates: boolean): string {
    const at = this.skip(size)
    return readText(this.#bytes, at, at + size, keepsLoneSurrogates)
  }

  /** Reads the short name of a field. Reuses an equal recent one, which is faster than creating a text. */
  name(size: number): string {
    const at = this.skip(size)
    const bytes = this.#bytes
    const place = placeOf(bytes, at, size)
    const known = NAMES[place]!
    if (known.length === size && isAt(known, bytes, at)) return known
    const text = readText(bytes, at, at + size, false)
    // `isAt` compares characters with bytes, which is right only for ASCII.
    if (text.length !== size) return text
    // JavaScript engines find a field fastest by a text that is already the key of an object.
    return (NAMES[place] = Object.keys({ [text]: 0 })[0]!)
  }

  /**
   * Returns the number of parts of a container. Each takes a byte or more, so there cannot be more parts than bytes.
   */
  checkParts(parts: number): number {
    if (parts > this.left) throw new RangeError('the bytes end within a container')
    return parts
  }
}

const NOTHING = new Uint8Array(0)

/** Hashes the length and three bytes of a name to a place in `NAMES`. */
function placeOf(bytes: Uint8Array, at: number, size: number): number {
  const sample = (bytes[at]! << 16) | (bytes[at + (size >> 1)]! << 8) | bytes[at + size - 1]!
  return Math.imul((size << 24) | sample, 0x9e3779b1) >>> 22
}

function isAt(text: string, bytes: Uint8Array, at: number): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[at + i]) return false
  return true
}
