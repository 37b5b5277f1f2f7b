/**
 * Unsigned integers in bytes, little endian, as the log, the files and the protocols have them. They are read and
 * written byte by byte: a `DataView` or a `BigInt` would be an object for each of them.
 */

/** The largest integer that a number holds exactly: 2^53 - 1. */
export const MAX_INTEGER = 0x1f_ffff_ffff_ffff

const HIGH = 2 ** 32
const MAX_HIGH = 2 ** 21

export function readU32(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  )
}

export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}

/** Reads 8 bytes that this project wrote: an integer above {@link MAX_INTEGER} would be rounded. */
export function readU64(bytes: Uint8Array, at: number): number {
  const high = readU32(bytes, at + 4)
  const low = readU32(bytes, at)
  // V8 allocates a heap number for the sum, so small values do without it.
  return high === 0 ? low : low + high * HIGH
}

/** Reads 8 bytes that anybody may have sent: -1 for an integer above {@link MAX_INTEGER}. */
export function readU53(bytes: Uint8Array, at: number): number {
  const high = readU32(bytes, at + 4)
  const low = readU32(bytes, at)
  if (high === 0) return low
  return high < MAX_HIGH ? high * HIGH + low : -1
}

/** Writes 8 bytes: an integer of up to {@link MAX_INTEGER}. */
export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value >>> 0)
  writeU32(bytes, at + 4, Math.floor(value / HIGH))
}
