import { LENGTH_BYTES, pack, type Batch } from '../../../lib/protocol/batch.ts'
import { readU32, readU64, writeU64 } from '../../../lib/protocol/support/integers.ts'
import {
  encodeAcknowledgement,
  readAcknowledgement,
} from '../../../lib/protocol/requests/acknowledgements.ts'
import {
  encodeOwner,
  readOwner,
  SESSION_HEADER_BYTES,
} from '../../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'

/** The headers of `count` entries that differ only in a sequence number that counts up. */
export type RequestIdRange = [
  session: number,
  term: number,
  sequence: number,
  lowest: number,
  count: number,
  /** Only for an entry that opens a session, whose header has the limits in place of these numbers. */
  owner?: string,
  /** Its session stands in place of the sequence number. */
  isAcknowledgement?: true,
]

/** The headers of a `request` batch. The commands of a client come many at a time, so there are few ranges. */
export function rangesOf({ bytes }: Batch): RequestIdRange[] {
  const ranges: RequestIdRange[] = []
  let last: RequestIdRange | undefined
  for (let end = 0; end < bytes.length;) {
    const start = end + LENGTH_BYTES
    end = start + readU32(bytes, end)
    if (end - start < SESSION_HEADER_BYTES) {
      // No session has term 0, so every release skips this request, like the entry without a header.
      const found = readAcknowledgement(bytes, start, end)
      ranges.push(found ? [1, 0, found.session, found.lowest, 1, '', true] : [1, 0, 0, 0, 1])
      last = undefined
      continue
    }
    const session = readU64(bytes, start)
    const term = readU64(bytes, start + 8)
    const sequence = readU64(bytes, start + 16)
    const lowest = readU64(bytes, start + 24)
    if (session === 0)
      ranges.push((last = [0, term, sequence, lowest, 1, readOwner(bytes, start, end)]))
    else if (
      last?.[0] === session &&
      last[1] === term &&
      last[2] + last[4] === sequence &&
      last[3] === lowest
    )
      last[4]++
    else ranges.push((last = [session, term, sequence, lowest, 1]))
  }
  return ranges
}

/** A `request` batch with these headers, and without commands. */
export function batchOf(index: Index, term: Term, ranges: readonly RequestIdRange[]): Batch {
  const headers = ranges.flatMap(
    ([session, sessionTerm, sequence, lowest, count, owner, isAcknowledgement]) =>
      isAcknowledgement
        ? [encodeAcknowledgement({ session: sequence, lowest })]
        : Array.from({ length: count }, (_, i) =>
            header([session, sessionTerm, sequence + i, lowest], owner),
          ),
  )
  return { index, term, kind: 'request', count: headers.length, bytes: pack(headers) }
}

function header(fields: readonly number[], owner = ''): Uint8Array {
  const bytes = new Uint8Array(SESSION_HEADER_BYTES + owner.length)
  if (owner !== '') bytes.set(encodeOwner(owner), SESSION_HEADER_BYTES)
  fields.forEach((field, i) => writeU64(bytes, 8 * i, field))
  return bytes
}
