// A batch takes some hundred bytes of heap, and its bytes may hold a whole buffer of a socket or a file. So a log copies its
// older small batches into blocks, where each takes 12 bytes more than its own, outside the heap.
import type { Batch, EntryKind } from '../batch.ts'
import { lastWhere } from './lastWhere.ts'
import type { Index } from '../types.ts'

/** Consecutive batches of one term. It never changes. */
export interface Block {
  /** How many batches and bytes the log had before this block, with those that were compacted. */
  readonly batchesBefore: number
  readonly bytesBefore: number
  /** A batch that was not copied, or else all entries as one batch, whose kind is that of the first. */
  readonly whole: Batch
  /** Of copied batches, a row for each: the entries and bytes of the block before it, and its kind. */
  readonly rows: Uint32Array | undefined
}

const ENTRIES = 0
const BYTES = 1
const KIND = 2
const COLUMNS = 3

const CODES = {
  command: 0,
  noop: 1,
  members: 2,
  request: 3,
  withheld: 4,
  skip: 5,
} as const satisfies Record<EntryKind, number>

const KINDS = /* @__PURE__ */ Object.keys(CODES) as EntryKind[]

/** From this size on, a copy of a batch costs more than its object. */
const LARGE_BYTES = 4096

/** The count of a `skip` would overflow a row. */
const isSmall = ({ kind, bytes }: Batch): boolean => kind !== 'skip' && bytes.length < LARGE_BYTES

/** Puts consecutive batches into as few blocks as possible. */
export function toBlocks(
  batches: readonly Batch[],
  batchesBefore: number,
  bytesBefore: number,
): Block[] {
  const blocks: Block[] = []
  for (let start = 0, bytes = bytesBefore; start < batches.length;) {
    const first = batches[start]!
    const joins = (batch: Batch): boolean => isSmall(batch) && batch.term === first.term
    let end = start + 1
    if (isSmall(first)) while (end < batches.length && joins(batches[end]!)) end++
    const { whole, rows } = join(batches.slice(start, end))
    blocks.push({ batchesBefore: batchesBefore + start, bytesBefore: bytes, whole, rows })
    bytes += whole.bytes.length
    start = end
  }
  return blocks
}

function join(batches: readonly Batch[]): Pick<Block, 'whole' | 'rows'> {
  const first = batches[0]!
  if (!isSmall(first)) return { whole: first, rows: undefined }
  const rows = new Uint32Array(COLUMNS * batches.length)
  const bytes = new Uint8Array(batches.reduce((sum, batch) => sum + batch.bytes.length, 0))
  let count = 0
  for (let row = 0, offset = 0; row < batches.length; row++) {
    const batch = batches[row]!
    rows[COLUMNS * row + ENTRIES] = count
    rows[COLUMNS * row + BYTES] = offset
    rows[COLUMNS * row + KIND] = CODES[batch.kind]
    bytes.set(batch.bytes, offset)
    count += batch.count
    offset += batch.bytes.length
  }
  return { whole: { index: first.index, term: first.term, kind: first.kind, count, bytes }, rows }
}

/** The batch in a row, as a view on the block's bytes. */
export function batchIn({ whole, rows }: Block, row: number): Batch {
  if (rows === undefined) return whole
  const at = COLUMNS * row
  const isLast = at + COLUMNS === rows.length
  const before = rows[at + ENTRIES]!
  return {
    index: whole.index + before,
    term: whole.term,
    kind: KINDS[rows[at + KIND]!]!,
    count: (isLast ? whole.count : rows[at + COLUMNS + ENTRIES]!) - before,
    bytes: whole.bytes.subarray(rows[at + BYTES], isLast ? undefined : rows[at + COLUMNS + BYTES]),
  }
}

/** The bytes of the log before the batch in a row. */
export const bytesBeforeRow = ({ bytesBefore, rows }: Block, row: number): number =>
  bytesBefore + (rows?.[COLUMNS * row + BYTES] ?? 0)

/** The row of the last batch that begins at `index` or before. */
export const rowOf = ({ whole, rows }: Block, index: Index): number =>
  rows === undefined
    ? 0
    : lastWhere(rows.length / COLUMNS, (row) => whole.index + rows[COLUMNS * row]! <= index)
