import { readU32, writeU32 } from './support/integers.ts'
import type { Index, Term } from './types.ts'

/**
 * The kind of all entries in a batch:
 * - `command`: commands of the application.
 * - `request`: commands with a request id, which are applied once even if they are in the log twice (§8, `sessions.ts`).
 * - `noop`: the empty entry with which a leader begins its term (§8). With a payload, see `naming.ts` and `upgrades.ts`.
 * - `members`: a configuration (§6), alone in its batch.
 * - `withheld`: commands or requests in the log of a witness, without their payload (`membership/witnesses.ts`).
 * - `skip`: indexes without entries. A recovered cluster skips those that the lost one may have used.
 */
export type EntryKind = 'command' | 'noop' | 'members' | 'request' | 'withheld' | 'skip'

/**
 * Consecutive log entries of one term and kind. The leader encodes them once, and the same bytes are in memory, in messages and on
 * disk.
 *
 * `bytes` has for each entry the length of its payload (4 bytes, little endian) and the payload. It is empty for kind `skip`. It never
 * changes.
 */
export interface Batch {
  /** Index of the first entry. */
  readonly index: Index
  readonly term: Term
  readonly kind: EntryKind
  /** Number of entries, at least 1. For kind `skip` it can be 2³² − 1, so never loop over it. */
  readonly count: number
  readonly bytes: Uint8Array
}

/** The most entries in a batch: the count takes 4 bytes on disk and in messages. */
export const MAX_COUNT = 0xffff_ffff

/** Bytes of the length before each payload. */
export const LENGTH_BYTES = 4

/** The index of the last entry of a batch. */
export const lastIndexOf = (batch: Batch): Index => batch.index + batch.count - 1

/** The empty entry that a new leader commits first (§8). */
export const noop = (index: Index, term: Term): Batch => ({
  index,
  term,
  kind: 'noop',
  count: 1,
  bytes: new Uint8Array(LENGTH_BYTES),
})

const NOTHING = /* @__PURE__ */ new Uint8Array(0)

/** Skips `count` indexes. */
export const skip = (index: Index, term: Term, count: number): Batch => ({
  index,
  term,
  kind: 'skip',
  count,
  bytes: NOTHING,
})

/** The batch for a witness: the payloads of commands are empty. */
export function withhold(batch: Batch): Batch {
  const { index, term, kind, count } = batch
  if (kind !== 'command' && kind !== 'request') return batch
  return { index, term, kind: 'withheld', count, bytes: new Uint8Array(count * LENGTH_BYTES) }
}

/** Encodes payloads as {@link Batch.bytes}. */
export function pack(payloads: readonly Uint8Array[]): Uint8Array {
  const size = payloads.reduce((sum, payload) => sum + LENGTH_BYTES + payload.length, 0)
  const bytes = new Uint8Array(size)
  let offset = 0
  for (const payload of payloads) {
    writeU32(bytes, offset, payload.length)
    bytes.set(payload, offset + LENGTH_BYTES)
    offset += LENGTH_BYTES + payload.length
  }
  return bytes
}

/** Calls `visit` for each payload, which is in `bytes` from `start` to `end`. Returns the results. */
export function mapPayloads<T>(
  { index, kind, count, bytes }: Batch,
  visit: (bytes: Uint8Array, start: number, end: number, index: Index) => T,
): T[] {
  if (kind === 'skip') return []
  const made = new Array<T>(count)
  let offset = 0
  for (let i = 0; i < count; i++) {
    const start = offset + LENGTH_BYTES
    offset = start + readU32(bytes, offset)
    made[i] = visit(bytes, start, offset, index + i)
  }
  return made
}

/** The payloads of a batch, as views on its bytes. */
export const unpack = (batch: Batch): Uint8Array[] =>
  mapPayloads(batch, (bytes, start, end) => bytes.subarray(start, end))

/** Does `bytes` consist of exactly `count` payloads? Check this first for bytes from outside. */
export function isPacked(bytes: Uint8Array, count: number, kind: EntryKind = 'command'): boolean {
  if (kind === 'skip') return bytes.length === 0
  if (kind === 'withheld' && bytes.length !== count * LENGTH_BYTES) return false
  let offset = 0
  for (let i = 0; i < count; i++) {
    if (offset + LENGTH_BYTES > bytes.length) return false
    offset += LENGTH_BYTES + readU32(bytes, offset)
  }
  return offset === bytes.length
}

/** The entries of a batch from `from` to `to`, as a view on its bytes. */
export function slice(batch: Batch, from: Index, to: Index): Batch {
  const part = slicePlain(batch, from, to)
  return part === batch ? batch : { ...batch, ...part }
}

/** The same without further fields of the batch. A spread would make V8 compile all code anew that reads batches. */
export function slicePlain(batch: Batch, from: Index, to: Index): Batch {
  const first = Math.max(from, batch.index)
  const last = Math.min(to, lastIndexOf(batch))
  const count = last - first + 1
  if (count === batch.count) return batch
  const { term, kind } = batch
  if (kind === 'skip') return { index: first, term, kind, count, bytes: batch.bytes }
  const bytes = batch.bytes.subarray(offsetOf(batch, first), offsetOf(batch, last + 1))
  return { index: first, term, kind, count, bytes }
}

function offsetOf(batch: Batch, index: Index): number {
  let offset = 0
  for (let i = batch.index; i < index; i++) offset += LENGTH_BYTES + readU32(batch.bytes, offset)
  return offset
}
