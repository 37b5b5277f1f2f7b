// A head is the first bytes of a value, which tell its kind and size.
import { EXT, FORM, MAP_IN_MESSAGE } from './format.ts'

export const KIND = { scalar: 0, binary: 1, text: 2, extension: 3, list: 4, map: 5 } as const

/** Sizes of extensions that have a form of their own. */
const FIXED_SIZES = [1, 2, 4, 8, 16]

/** By first byte: the kind, and either the size or how many bytes tell it. */
const KINDS = new Uint8Array(256)
const SIZES = new Uint8Array(256)
const WIDTHS = new Uint8Array(256)

function define(table: Uint8Array, first: number, kind: number, numbers: readonly number[]): void {
  KINDS.fill(kind, first, first + numbers.length)
  table.set(numbers, first)
}

define(SIZES, FORM.map, KIND.map, [...Array(16).keys()])
define(SIZES, FORM.list, KIND.list, [...Array(16).keys()])
define(SIZES, FORM.text, KIND.text, [...Array(32).keys()])
define(SIZES, FORM.float32, KIND.scalar, [4, 8, 1, 2, 4, 8, 1, 2, 4, 8])
define(SIZES, FORM.fix1, KIND.extension, FIXED_SIZES)
define(WIDTHS, FORM.bin8, KIND.binary, [1, 2, 4])
define(WIDTHS, FORM.ext8, KIND.extension, [1, 2, 4])
define(WIDTHS, FORM.text8, KIND.text, [1, 2, 4])
define(WIDTHS, FORM.list16, KIND.list, [2, 4])
define(WIDTHS, FORM.map16, KIND.map, [2, 4])

/** By kind: about the most bytes of memory for a value, without its data and its parts. */
const MEMORY = [16, 200, 24, 200, 72, 72]

export class EndOfBytes extends RangeError {}

/** Steps from value to value without decoding any. */
export class Heads {
  form = 0
  /** Parts of a container, or else the bytes of data before `at`. */
  size = 0
  /** Of an extension: its type, and up to four bytes of its data. */
  type = 0
  tag = 0
  /** Whether any value so far was binary. */
  hasBinary = false
  /** Whether any key so far may be a whole number. */
  hasIndexes = false
  /** A rough measure of the values so far, which costs no pass of its own. */
  memory = 0

  constructor(
    readonly bytes: Uint8Array,
    public at: number,
    readonly end: number,
  ) {}

  /** Returns the kind of the next value. */
  next(): number {
    const form = (this.form = this.bytes[this.at++] ?? FORM.unused)
    const kind = KINDS[form]!
    const width = WIDTHS[form]!
    let size = (this.size = width === 0 ? SIZES[form]! : readUnsigned(this.bytes, this.at, width))
    this.at += width
    this.memory += MEMORY[kind]!
    if (kind === KIND.extension) {
      this.type = this.bytes[this.at++]!
      // Earlier versions read four bytes for these two, whatever the head says.
      const isNumber = this.type === EXT.target || this.type === EXT.pointer
      if (isNumber) size = 4
      this.tag = size === 0 ? -1 : readUnsigned(this.bytes, this.at, isNumber ? 4 : 1)
    } else if (kind === KIND.binary) this.hasBinary = true
    if (!(this.at + size <= this.end)) throw new EndOfBytes('the bytes end within a value')
    if (form === FORM.unused) throw new TypeError(`unknown first byte ${form} of a value`)
    if (kind < KIND.list) this.at += size
    return kind
  }

  /** Returns the size of the next value, which must be of this kind. */
  expect(kind: number): number {
    if (this.next() === kind) return this.size
    throw new TypeError(`unexpected first byte ${this.form} of a value`)
  }
}

/** Reads a big-endian number of `width` bytes. */
export function readUnsigned(bytes: Uint8Array, at: number, width: number): number {
  let number = 0
  for (let i = 0; i < width; i++) number = 256 * number + bytes[at + i]!
  return number
}

/** Only the lowest byte of each number is written, here and in all heads. */
export const u32 = (n: number): number[] => [n >>> 24, n >>> 16, n >>> 8, n]

const longHead = (form16: number, size: number): number[] =>
  size < 0x1_0000 ? [form16, size >> 8, size] : [form16 + 1, ...u32(size)]

export const listHead = (size: number): number[] =>
  size < 16 ? [FORM.list + size] : longHead(FORM.list16, size)

export const mapHead = (size: number): number[] =>
  size < 16 ? [FORM.map + size] : longHead(FORM.map16, size)

export const dataHead = (form8: number, size: number): number[] =>
  size < 0x100 ? [form8, size] : longHead(form8 + 1, size)

export function extensionHead(type: number, size: number): number[] {
  const fixed = FIXED_SIZES.indexOf(size)
  return fixed < 0 ? dataHead(FORM.ext8, size).concat(type) : [FORM.fix1 + fixed, type]
}

/** An extension of one byte. */
export const tag = (type: number, value = 0): number[] => [FORM.fix1, type, value]

/** Tells a `Map` from an object. */
export const BEFORE_MAP = {
  command: tag(EXT.map),
  message: [FORM.fix4, EXT.target, ...u32(MAP_IN_MESSAGE)],
  state: [],
}
