import { readUnsigned, u32 } from './heads.ts'

const U32 = 2 ** 32

/**
 * Encodes a date as a timestamp of MessagePack, in the shortest of three forms:
 *
 * - 4 bytes: seconds
 * - 8 bytes: nanoseconds in 30 bits, seconds in 34
 * - 12 bytes: nanoseconds in 4 bytes, seconds in 8
 *
 * One byte stands for an invalid date.
 */
export function encodeDate(date: Date): number[] {
  const time = date.getTime()
  if (Number.isNaN(time)) return [0xff]
  const seconds = Math.floor(time / 1000)
  const nanoseconds = (time - 1000 * seconds) * 1_000_000
  const isShort = seconds >= 0 && seconds < U32
  if (isShort && nanoseconds === 0) return u32(seconds)
  if (isShort) return u32(nanoseconds * 4).concat(u32(seconds))
  return [nanoseconds, Math.floor(seconds / U32), seconds].flatMap(u32)
}

export function decodeDate(bytes: Uint8Array): Date {
  const word = (i: number): number => readUnsigned(bytes, 4 * i, 4)
  switch (bytes.length) {
    case 4:
      return new Date(1000 * word(0))
    case 8:
      return new Date(1000 * ((word(0) & 3) * U32 + word(1)) + (word(0) >>> 2) / 1_000_000)
    case 12:
      return new Date(1000 * ((word(1) | 0) * U32 + word(2)) + word(0) / 1_000_000)
    default:
      return new Date(NaN)
  }
}
