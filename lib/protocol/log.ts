import { lastIndexOf, slicePlain, type Batch } from './batch.ts'
import { batchIn, bytesBeforeRow, rowOf, toBlocks, type Block } from './support/blocks.ts'
import { InvariantError } from './errors.ts'
import { lastWhere } from './support/lastWhere.ts'
import type { Index, Position, Term } from './types.ts'

/**
 * The log has its older batches in blocks. For the recent ones it is a window on an array, which the windows of earlier states share.
 * Appending to the newest window pushes to the array; appending to an older one copies it first. So a `Log` is immutable.
 *
 * These rules always hold:
 * - Batches are consecutive. The first one begins after `base`, and has position 0.
 * - Terms never fall from one batch to the next.
 * - Elements of `recent` after position `length - 1` belong to other windows, and are never read through this one.
 */
export class Log {
  constructor(
    /** The last entry that was compacted. A snapshot covers all entries up to it (§7). */
    readonly base: Position,
    readonly lastIndex: Index,
    readonly lastTerm: Term,
    /** The number of batches. */
    readonly length: number,
    readonly older: Older,
    /** Shared with other windows. Only {@link append} writes, and only after the end of all windows. */
    readonly recent: Batch[],
    /** The bytes of the log before each recent batch, and after the last one. */
    readonly offsets: number[],
  ) {}

  /** The first `length` elements are the batches. A long log makes them anew for each call, so a server uses {@link scan}. */
  get batches(): readonly Batch[] {
    return this.older.length === 0 ? this.recent : [...scan(this)]
  }
}

/** The batches before the recent ones. */
interface Older {
  readonly blocks: readonly Block[]
  /** The batches before position 0, as blocks count them. The first block may still contain some. */
  readonly compacted: number
  readonly length: number
}

const NO_BLOCKS: Older = { blocks: [], compacted: 0, length: 0 }

/** So many batches move into blocks at a time, which copies 1 MiB at most. */
const MOVED_BATCHES = 256

/** So many stay, because followers and the state machine are about to read them. */
const RECENT_BATCHES = 64

/** A log without entries, which continues after `base`. */
export const emptyLog = ({ index, term }: Position = { index: 0, term: 0 }): Log =>
  new Log({ index, term }, index, term, 0, NO_BLOCKS, [], [0])

/** The log with new batches at its end. */
export function append(log: Log, added: readonly Batch[]): Log {
  if (added.length === 0) return log
  let { lastIndex, lastTerm, older, recent, offsets } = log
  const own = log.length - older.length
  const isNewest = recent.length === own
  if (!isNewest) [recent, offsets] = [recent.slice(0, own), offsets.slice(0, own + 1)]
  for (const batch of added) {
    if (batch.index !== lastIndex + 1 || batch.term < lastTerm) {
      throw new InvariantError(
        `entry ${batch.index}@${batch.term} cannot follow entry ${lastIndex}@${lastTerm}`,
      )
    }
    lastIndex = lastIndexOf(batch)
    lastTerm = batch.term
    offsets.push(offsets[recent.length]! + batch.bytes.length)
    if (recent.push(batch) < MOVED_BATCHES + RECENT_BATCHES) continue
    older = extend(older, recent.slice(0, MOVED_BATCHES), offsets[0]!)
    recent = recent.slice(MOVED_BATCHES)
    offsets = offsets.slice(MOVED_BATCHES)
  }
  return new Log(log.base, lastIndex, lastTerm, log.length + added.length, older, recent, offsets)
}

const extend = (older: Older, batches: readonly Batch[], bytesBefore: number): Older => ({
  blocks: older.blocks.concat(toBlocks(batches, older.compacted + older.length, bytesBefore)),
  compacted: older.compacted,
  length: older.length + batches.length,
})

/** The log without the entries after `lastIndex`. */
export function truncate(log: Log, lastIndex: Index): Log {
  if (lastIndex >= log.lastIndex) return log
  const position = positionOf(log, lastIndex)
  const batch = batchAt(log, position)
  if (batch === undefined) return emptyLog(log.base)
  if (lastIndexOf(batch) === lastIndex) return firstBatches(log, position + 1)
  return append(firstBatches(log, position), [slicePlain(batch, batch.index, lastIndex)])
}

function firstBatches(log: Log, length: number): Log {
  const { base, older, recent, offsets } = log
  const last = batchAt(log, length - 1)
  if (last === undefined) return emptyLog(base)
  if (length >= older.length)
    return new Log(base, lastIndexOf(last), last.term, length, older, recent, offsets)
  // The block that is cut becomes recent batches again.
  const cut = blockNumberAt(older, length)
  const start = Math.max(0, older.blocks[cut]!.batchesBefore - older.compacted)
  const before = { blocks: older.blocks.slice(0, cut), compacted: older.compacted, length: start }
  const batches = Array.from({ length: length - start }, (_, i) => batchAt(log, start + i)!)
  const ends = Array.from({ length: length - start + 1 }, (_, i) => bytesBefore(log, start + i))
  return new Log(base, lastIndexOf(last), last.term, length, before, batches, ends)
}

/** The log without the entries up to `index`. Keeps the whole batch that contains `index`, unless it ends there. */
export function compact(log: Log, index: Index): Log {
  const dropped = lastPositionWhere(log, (batch) => lastIndexOf(batch) <= index) + 1
  const last = batchAt(log, dropped - 1)
  if (last === undefined) return log
  const { older, length } = log
  const [start, end] = [Math.max(0, dropped - older.length), length - older.length]
  return new Log(
    { index: lastIndexOf(last), term: last.term },
    log.lastIndex,
    log.lastTerm,
    length - dropped,
    dropped < older.length ? withoutFirst(older, dropped) : NO_BLOCKS,
    log.recent.slice(start, end),
    log.offsets.slice(start, end + 1),
  )
}

const withoutFirst = (older: Older, count: number): Older => ({
  blocks: older.blocks.slice(blockNumberAt(older, count)),
  compacted: older.compacted + count,
  length: older.length - count,
})

/** The term of the entry at `index`. 0 for index 0; `undefined` after the last entry and before the base. */
export function termAt(log: Log, index: Index): Term | undefined {
  if (index === log.lastIndex) return log.lastTerm
  if (index === log.base.index) return log.base.term
  if (index > log.lastIndex || index < log.base.index) return undefined
  return batchAt(log, positionOf(log, index))?.term
}

/**
 * The entries from `from` to `to`, in batches of at most `maxBytes` together. The first batch is included even if it is larger.
 */
export function read(log: Log, from: Index, to: Index, maxBytes = Infinity): Batch[] {
  const batches: Batch[] = []
  const end = Math.min(to, log.lastIndex)
  let size = 0
  for (let i = positionOf(log, from), next = from; next <= end; i++) {
    const batch = slicePlain(batchAt(log, i)!, next, end)
    size += batch.bytes.length
    if (batches.length > 0 && size > maxBytes) break
    batches.push(batch)
    next = lastIndexOf(batch) + 1
  }
  return batches
}

/** The entries that the log has from `from` to `to`, a batch at a time. Unlike {@link read}, it needs no heap for a long range. */
export function* scan(log: Log, from: Index = 0, to: Index = Infinity): Generator<Batch, void> {
  const end = Math.min(to, log.lastIndex)
  let next = Math.max(from, log.base.index + 1)
  for (let i = positionOf(log, next); next <= end; i++) {
    const batch = slicePlain(batchAt(log, i)!, next, end)
    next = lastIndexOf(batch) + 1
    yield batch
  }
}

/** Does the log have a batch with entries from `from` to `to` that passes the test? */
export function hasBatch(
  log: Log,
  test: (batch: Batch) => boolean,
  from?: Index,
  to?: Index,
): boolean {
  for (const batch of scan(log, from, to)) if (test(batch)) return true
  return false
}

/** The batches with entries from `from` to `to` that pass the test. */
export function filterBatches(
  log: Log,
  test: (batch: Batch) => boolean,
  from?: Index,
  to?: Index,
): Batch[] {
  const found: Batch[] = []
  for (const batch of scan(log, from, to)) if (test(batch)) found.push(batch)
  return found
}

/** The last batch that begins at `index` or before, and passes the test. */
export function findLastBatch(
  log: Log,
  test: (batch: Batch) => boolean,
  index: Index = Infinity,
): Batch | undefined {
  for (let i = positionOf(log, index); i >= 0; i--) {
    const batch = batchAt(log, i)!
    if (test(batch)) return batch
  }
  return undefined
}

/**
 * The last entry up to `index` whose term is at most `term` (§5.3): there the logs may agree. Compacted entries are committed, so they
 * agree everywhere.
 */
export function findConflictByTerm(log: Log, index: Index, term: Term): Index {
  const position = lastPositionWhere(log, (batch) => batch.index <= index && batch.term <= term)
  const batch = batchAt(log, position)
  if (batch !== undefined) return Math.min(index, lastIndexOf(batch))
  return Math.min(index, log.base.term <= term ? log.base.index : log.base.index - 1)
}

/** The first entry from `index` on that does not have kind `skip`, or the index after the log. */
export function afterSkipped(log: Log, index: Index): Index {
  let next = index
  for (let i = positionOf(log, index); i >= 0 && i < log.length; i++) {
    const batch = batchAt(log, i)!
    if (batch.kind !== 'skip') break
    next = lastIndexOf(batch) + 1
  }
  return next
}

/** Bytes of the entries after `index`, counted in whole batches. */
export function bytesAfter(log: Log, index: Index): number {
  if (index >= log.lastIndex || log.length === 0) return 0
  const first = index <= log.base.index ? 0 : positionOf(log, index + 1)
  return bytesBefore(log, log.length) - bytesBefore(log, first)
}

/** Where to compact the log at `index`, so that a tail of at least `bytes` stays before it. Returns the last index to drop. */
export function tailStart(log: Log, index: Index, bytes: number, batchBytes = 0): Index {
  const count = positionOf(log, index) + 1
  const total = bytesBefore(log, count)
  const keptAfter = (i: number): number =>
    total - bytesBefore(log, i + 1) + batchBytes * (count - 1 - i)
  const last = batchAt(
    log,
    lastWhere(count, (i) => keptAfter(i) >= bytes),
  )
  return last === undefined ? log.base.index : Math.min(index, lastIndexOf(last))
}

/** The number of batches with entries after `index`. */
export function batchesAfter(log: Log, index: Index): number {
  if (index >= log.lastIndex) return 0
  return index <= log.base.index ? log.length : log.length - positionOf(log, index + 1)
}

/** The last entry of the first `count` batches with entries after `index`, or of the log if it has fewer. */
export function lastIndexAfter(log: Log, index: Index, count: number): Index {
  if (log.lastIndex - index <= count) return log.lastIndex
  const batch = batchAt(log, Math.max(0, positionOf(log, index + 1)) + count - 1)
  return batch === undefined ? log.lastIndex : lastIndexOf(batch)
}

/** The batch at a position from 0 to `length - 1`, and otherwise `undefined`. */
export function batchAt({ length, older, recent }: Log, position: number): Batch | undefined {
  if (position < 0 || position >= length) return undefined
  if (position >= older.length) return recent[position - older.length]
  const block = older.blocks[blockNumberAt(older, position)]!
  return batchIn(block, older.compacted + position - block.batchesBefore)
}

/** The bytes of all batches before a position from 0 to `length`, with those that were compacted. */
function bytesBefore({ older, offsets }: Log, position: number): number {
  if (position >= older.length) return offsets[position - older.length]!
  const block = older.blocks[blockNumberAt(older, position)]!
  return bytesBeforeRow(block, older.compacted + position - block.batchesBefore)
}

const blockNumberAt = ({ blocks, compacted }: Older, position: number): number =>
  position === 0
    ? 0
    : lastWhere(blocks.length, (i) => blocks[i]!.batchesBefore <= compacted + position)

/** The position of the batch that contains `index`. -1 for compacted entries. */
function positionOf(log: Log, index: Index): number {
  if (index <= log.base.index) return -1
  const { older, recent } = log
  const own = log.length - older.length
  if (own > 0 && recent[own - 1]!.index <= index) return log.length - 1
  return older.length === 0 || (own > 0 && recent[0]!.index <= index)
    ? older.length + recentPositionOf(recent, own, index)
    : olderPositionOf(older, index)
}

const recentPositionOf = (recent: readonly Batch[], length: number, index: Index): number =>
  lastWhere(length, (i) => recent[i]!.index <= index)

function olderPositionOf({ blocks, compacted }: Older, index: Index): number {
  const block = blocks[lastWhere(blocks.length, (i) => blocks[i]!.whole.index <= index)]!
  return block.batchesBefore + rowOf(block, index) - compacted
}

/** The last batch for which `holds` is true, or -1. It must be true up to some batch, and false after it. */
function lastPositionWhere(log: Log, holds: (batch: Batch) => boolean): number {
  const { older, recent } = log
  const position = lastWhere(log.length - older.length, (i) => holds(recent[i]!))
  if (position >= 0) return older.length + position
  return lastWhere(older.length, (i) => holds(batchAt(log, i)!))
}
