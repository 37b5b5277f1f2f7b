import { crc32 } from 'node:zlib'
import { shortCrc32 } from '../../lib/support/crc32.ts'
import { combineChecksums } from './combineChecksums.ts'

/** Below this size, computing the CRC again is faster than caching it. */
export const MIN_CACHED_BYTES = 4 * 1024

const known = new WeakMap<Uint8Array, number>()

/**
 * CRC-32 of bytes that are never written again. Large ones are computed once, for the socket that they
 * arrived on, the file that they go to and the sockets that they leave by.
 */
export function checksumOf(bytes: Uint8Array): number {
  if (bytes.length < MIN_CACHED_BYTES) return shortCrc32(bytes)
  const crc = known.get(bytes) ?? crc32(bytes)
  known.set(bytes, crc)
  return crc
}

/** Continues the CRC `before` with bytes that are never written again. */
export function checksumAfter(before: number, bytes: Uint8Array): number {
  // zlib answers 0 for an empty array without memory, whatever came before.
  if (bytes.length === 0) return before
  if (bytes.length < MIN_CACHED_BYTES) return shortCrc32(bytes, before)
  const crc = checksumOf(bytes)
  return before === 0 ? crc : combineChecksums(before, crc, bytes.length)
}

/** Remembers a CRC that was compared with these bytes already. */
export function cacheChecksum(bytes: Uint8Array, crc: number): void {
  if (bytes.length >= MIN_CACHED_BYTES) known.set(bytes, crc)
}
