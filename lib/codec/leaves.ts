import { isInstance } from '../protocol/support/values.ts'
import { decodeBinary, encodeBinary, isBuffer, kindOfBinary } from './binary.ts'
import { decodeDate, encodeDate } from './dates.ts'
import { BINARY, EXT, FORM, type Purpose } from './format.ts'
import { dataHead, extensionHead } from './heads.ts'
import { keepsAllData } from './level.ts'
import { Raw } from './msgpackr.ts'
import { encodeText, hasLoneSurrogate } from './utf8.ts'

/** Stands for a value that msgpackr must not get. */
export const UNFIT = Symbol('unfit')

/** Returns what msgpackr packs for a value that is no object, or `UNFIT` if the value is refused. */
export function primitiveLeaf(value: unknown, purpose: Purpose): unknown {
  if (typeof value === 'string') {
    if (!hasLoneSurrogate(value)) return value
    if (purpose === 'command') return UNFIT
    // Not the short form, in which version 0.2.0 misreads such a name of a field.
    const bytes = encodeText(value)
    return new Raw(dataHead(FORM.text8, bytes.length), bytes)
  }
  if (Object.is(value, -0)) return new Raw([FORM.float64, 0x80, 0, 0, 0, 0, 0, 0, 0])
  if (typeof value === 'bigint') return extension(EXT.bigint, encodeBigint(value))
  if (typeof value === 'function') return purpose === 'state' ? undefined : UNFIT
  return typeof value === 'symbol' ? UNFIT : value
}

/** Returns the form of a date or a binary value, and `undefined` for other objects. */
export function objectLeaf(value: object, purpose: Purpose): Raw | undefined {
  if (!ArrayBuffer.isView(value)) {
    if (isInstance(value, Date)) return extension(EXT.date, encodeDate(value))
    if (!isInstance(value, ArrayBuffer)) return undefined
  }
  const kind = kindOfBinary(value)
  if (kind < 0) return undefined
  const bytes = encodeBinary(value, kind)
  // Of the two forms of bytes, a snapshot has the shorter for a `Buffer`, and all else for a `Uint8Array`.
  const isShort = purpose === 'state' ? isBuffer(value) : !(isBuffer(value) && keepsAllData())
  return BINARY[kind] === Uint8Array && isShort
    ? new Raw(dataHead(FORM.bin8, bytes.length), bytes)
    : new Raw(extensionHead(EXT.binary, 1 + bytes.length).concat(kind), bytes)
}

/** About the bytes that a value takes, without its parts. */
export function roughBytes(value: unknown): number {
  if (typeof value === 'string') return 4 + value.length
  return typeof value === 'object' && ArrayBuffer.isView(value) ? 4 + value.byteLength : 4
}

/** Decodes the data of an extension, by its type. */
export const LEAF_DECODERS = new Map<number, (data: Uint8Array) => unknown>([
  [EXT.date, decodeDate],
  [EXT.bigint, decodeBigint],
  [EXT.binary, (data) => decodeBinary(data[0]!, data.subarray(1))],
])

const extension = (type: number, data: readonly number[]): Raw =>
  new Raw(extensionHead(type, data.length).concat(data))

/** Returns the two's complement in as few bytes as possible. msgpackr's 64 bits would be read as a number. */
function encodeBigint(value: bigint): number[] {
  const size = ((value < 0n ? ~value : value).toString(2).length >> 3) + 1
  const digits = BigInt.asUintN(8 * size, value).toString(16)
  const pairs = digits.padStart(2 * size, '0').match(/../g)!
  return pairs.map((pair) => parseInt(pair, 16))
}

function decodeBigint(bytes: Uint8Array): bigint {
  const digits = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x${digits.join('')}`))
}
