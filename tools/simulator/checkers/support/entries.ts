import type { Batch } from '../../../../lib/protocol/batch.ts'
import { batchAt, type Log } from '../../../../lib/protocol/log.ts'
import type { Index, Term } from '../../../../lib/protocol/types.ts'

/** Reads logs and batches without code of the engine but `batchAt`, so that a bug there cannot hide itself. */

/** Called for each entry. `hash` is a 32-bit hash of its kind and bytes, or {@link WITHHELD}. */
export type Visit = (index: Index, term: Term, print: number) => void

/** Hash of a command that a witness does not have. */
const WITHHELD = NaN

/** Whether two hashes can belong to the same entry. A withheld command matches any other. */
export const isSameHash = (one: number, other: number): boolean =>
  one === other || Number.isNaN(one) || Number.isNaN(other)

/** Visits the entries `from` to `to` of a batch. */
export function visitBatch(batch: Batch, from: Index, to: Index, visit: Visit): void {
  const { bytes, count } = batch
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  for (let i = 0, start = 0; i < count && batch.index + i <= to; i++) {
    const end = start + 4 + view.getUint32(start, true)
    const index = batch.index + i
    if (index >= from) visit(index, batch.term, hashOf(batch.kind, bytes, start + 4, end))
    start = end
  }
}

/** Visits the entries `from` to `to` of a log. */
export function visitLog(log: Log, from: Index, to: Index, visit: Visit): void {
  for (let cell = Math.max(0, batchNumber(log, from)); cell < log.length; cell++) {
    const batch = batchAt(log, cell)!
    if (batch.index > to) return
    visitBatch(batch, from, to, visit)
  }
}

/** The batches of a log from the one that contains entry `from` on. */
export function batchesFrom(log: Log, from: Index): readonly Batch[] {
  const cell = batchNumber(log, from)
  const first = cell >= 0 && lastOf(log, cell + 1) >= from ? cell : cell + 1
  return Array.from({ length: log.length - first }, (_, i) => batchAt(log, first + i)!)
}

/** Term of the entry at `index`, or of the last compacted one; `undefined` if the log has neither. */
export function termIn(log: Log, index: Index): Term | undefined {
  if (index === log.base.index) return log.base.term
  const batch = batchAt(log, batchNumber(log, index))
  return batch !== undefined && index < batch.index + batch.count ? batch.term : undefined
}

/** The last index up to which two states of a server's log have the same batches. */
export function lastCommon(before: Log, now: Log): Index {
  const base = Math.max(before.base.index, now.base.index)
  let one = Math.max(0, batchNumber(before, base + 1))
  let other = Math.max(0, batchNumber(now, base + 1))
  if (before.recent === now.recent)
    return Math.max(base, lastOf(now, Math.min(before.length, now.length)))
  while (isSameBatch(batchAt(before, one), batchAt(now, other))) {
    one++
    other++
  }
  return Math.max(base, lastOf(now, other))
}

/** A log copies its older batches. */
function isSameBatch(one: Batch | undefined, other: Batch | undefined): boolean {
  if (one === undefined || other === undefined) return false
  if (one === other) return true
  const { index, term, kind, count, bytes } = one
  if (index !== other.index || term !== other.term || kind !== other.kind) return false
  if (count !== other.count || bytes.length !== other.bytes.length) return false
  if (bytes.buffer === other.bytes.buffer && bytes.byteOffset === other.bytes.byteOffset)
    return true
  return bytes.every((byte, i) => byte === other.bytes[i])
}

/** Last index of the first `cells` batches. */
export function lastOf(log: Log, cells: number): Index {
  const batch = batchAt(log, cells - 1)
  return batch === undefined ? log.base.index : batch.index + batch.count - 1
}

/** Number of the last batch that begins at `index` or before; -1 if there is none. */
function batchNumber(log: Log, index: Index): number {
  let low = 0
  let high = log.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (batchAt(log, middle)!.index <= index) low = middle + 1
    else high = middle
  }
  return low - 1
}

/** FNV-1a. */
function hashOf(kind: string, bytes: Uint8Array, start: number, end: number): number {
  if (kind === 'withheld') return WITHHELD
  let print = kind === 'noop' ? 0x811c9dc5 : 0x01000193
  for (let i = start; i < end; i++) print = Math.imul(print ^ bytes[i]!, 0x01000193)
  return print ^ (end - start)
}
