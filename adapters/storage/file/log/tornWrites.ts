import { BLOCK } from '../../../disk/alignedBuffer.ts'
import { isZero, SECTOR } from '../sectors.ts'
import { lacksTrailer, readHeader, RECORD_HEADER, countZeroSectors } from './record.ts'

/**
 * What follows the last valid record of a segment: nothing; a write that a crash interrupted, which was never
 * acknowledged; records that the server wrote while a copy was reading the file; or damage to data that may have been acknowledged.
 */
export type TailState =
  | { readonly type: 'clean' }
  | { readonly type: 'torn' | 'overtaken' | 'corrupt'; readonly reason: string }

const torn = (reason: string): TailState => ({ type: 'torn', reason })
const corrupt = (reason: string): TailState => ({ type: 'corrupt', reason })

/**
 * Classifies the bytes from `at` on, where no valid record begins.
 *
 * Each write is one record, and starts after the previous one is durable. So only the last record can be
 * torn. A disk writes a sector completely or not at all, so a torn record has a sector of zeros. Everything
 * else is corruption. No crash makes a file shorter than the `size` that it was created with.
 */
export function classifyTail(bytes: Buffer, at: number, size = 0): TailState {
  const isClean = isZero(bytes, at, bytes.length)
  // Zeros behind the last record prove that the cut took no other one.
  if (bytes.length < size && !(isClean && at < bytes.length))
    return corrupt(`the file is cut short: it has ${bytes.length} of ${size} bytes`)
  if (isClean) return { type: 'clean' }
  const later = nextHeader(bytes, at + 8)
  if (later !== undefined) {
    const reason = `invalid bytes before the record at offset ${later}`
    return { type: wasReadEarly(bytes, at) ? 'overtaken' : 'corrupt', reason }
  }
  if (at + RECORD_HEADER > bytes.length) return torn('its header is incomplete')
  const header = readHeader(bytes, at)
  return header === undefined ? classifyHeader(bytes, at) : classifyBody(bytes, at, header)
}

/** A copy reads whole blocks, which may still end with zeros. A disk loses whole sectors, so its zeros begin elsewhere. */
const wasReadEarly = (bytes: Buffer, at: number): boolean =>
  at % SECTOR !== 0 && isZero(bytes, at, Math.min(bytes.length, Math.ceil(at / BLOCK) * BLOCK))

function classifyHeader(bytes: Buffer, at: number): TailState {
  const end = at + RECORD_HEADER
  if (isZero(bytes, end, bytes.length)) return torn('only a part of its header was written')
  // The first and the last 8 bytes of a header are never all zero.
  const seam = Math.min(Math.ceil((at + 1) / SECTOR) * SECTOR, end)
  if (isZero(bytes, at, seam)) return torn('the sector of its header was not written')
  if (seam < end && isZero(bytes, seam, end)) return torn('half of its header was not written')
  return corrupt('the header of the record is damaged')
}

function classifyBody(
  bytes: Buffer,
  at: number,
  header: { readonly end: number; readonly zeroSectors: number },
): TailState {
  const { end } = header
  if (end > bytes.length) return torn('it is longer than the file')
  if (!isZero(bytes, end, bytes.length)) return corrupt('invalid bytes follow the last record')
  if (lacksTrailer(bytes, end)) return torn('its end was not written')
  if (countZeroSectors(bytes, at, end, at) > header.zeroSectors) {
    return torn('a sector in its middle was not written')
  }
  return corrupt('the checksum of the record is wrong, though every sector of it was written')
}

/** Offset of the next intact header, at `from` or later. Records begin at multiples of 8. */
function nextHeader(bytes: Buffer, from: number): number | undefined {
  for (let at = from; at + RECORD_HEADER <= bytes.length; at += 8) {
    if (readHeader(bytes, at) !== undefined) return at
  }
  return undefined
}
