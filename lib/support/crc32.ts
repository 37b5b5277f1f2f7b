const TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1
  return crc
})

/** CRC-32 in JavaScript, for browsers. */
export function crc32Js(bytes: Uint8Array, before = 0): number {
  let crc = ~before
  for (let i = 0; i < bytes.length; i++) crc = TABLE[(crc ^ bytes[i]!) & 0xff]! ^ (crc >>> 8)
  return ~crc >>> 0
}

/**
 * CRC-32 as zlib defines it: by Node.js where there is one, in JavaScript elsewhere. `before` is the CRC of
 * the bytes that precede these.
 */
export const crc32: (bytes: Uint8Array, before?: number) => number =
  globalThis.process?.getBuiltinModule?.('node:zlib')?.crc32 ?? crc32Js

/** Up to this length, a call into zlib between two system calls takes longer than the CRC in JavaScript. */
const SHORT_BYTES = 256

/** The same, for bytes that are often short. */
export const shortCrc32 = (bytes: Uint8Array, before?: number): number =>
  bytes.length <= SHORT_BYTES ? crc32Js(bytes, before) : crc32(bytes, before)
