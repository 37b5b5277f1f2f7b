import { crc32 } from 'node:zlib'

/** Hash of strings, bytes and integers in their order, 32 bits. */
export function hashOf(...parts: readonly (string | Uint8Array | number)[]): number {
  let hash = parts.length
  for (const part of parts) {
    if (typeof part === 'number') hash = withInteger(hash, part)
    else if (typeof part === 'string') hash = finalize32(hash, ofText(part))
    else hash = finalize32(hash, ofBytes(part))
  }
  return finalize32(hash, hash >>> 16)
}

/** The same as `hashOf(key, value, version, expires)`, without its array and its checks of types. */
export function hashOfEntry(
  key: string,
  value: Uint8Array,
  version: number,
  expires: number,
): number {
  const ofContent = finalize32(finalize32(4, ofText(key)), ofBytes(value))
  const hash = withInteger(withInteger(ofContent, version), expires)
  return finalize32(hash, hash >>> 16)
}

const withInteger = (hash: number, integer: number): number =>
  finalize32(finalize32(hash, integer | 0), (integer / 2 ** 32) | 0)

function ofText(text: string): number {
  let hash = text.length
  for (let i = 0; i < text.length; i++) hash = mix32(hash, text.charCodeAt(i))
  return hash
}

/** Number of bytes above which the native CRC is faster than JavaScript. */
const FEW = 512

function ofBytes(bytes: Uint8Array): number {
  const { length } = bytes
  if (length > FEW) return crc32(bytes)
  // Two independent hashes, which the CPU computes in parallel.
  let even = length
  let odd = ~length
  let i = 0
  for (; i + 8 <= length; i += 8) {
    even = mix32(even, wordAt(bytes, i))
    odd = mix32(odd, wordAt(bytes, i + 4))
  }
  for (; i < length; i++) even = mix32(even, bytes[i]!)
  return finalize32(even, odd)
}

const wordAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)

/** Different values give different results, so a step loses no information. */
function mix32(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1)
  return (product << 13) | (product >>> 19)
}

/** Spreads the bits, so that a sum of hashes is as good as a hash. */
function finalize32(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1)
  return Math.imul(product ^ (product >>> 15), 0x85ebca6b)
}
