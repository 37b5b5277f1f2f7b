import { lastIndexOf, slice, type Batch } from './batch.ts'
import { InvariantError } from './errors.ts'
import type { Index, Position, Term } from './types.ts'

/**
 * The log is a window on an array of batches, which the windows of earlier states share. Appending to the newest window pushes to the
 * array; appending to an older one copies it first. So a `Log` is immutable, and appending takes constant time.
 *
 * These rules always hold:
 * - Batches are consecutive. The first one begins after `base`.
 * - Terms never fall from one batch to the next.
 * - Elements after `length` belong to other windows, and are never read through this one.
 */
export interface Log {
  /** The last entry that was compacted. A snapshot covers all entries up to it (§7). */
  readonly base: Position
  readonly lastIndex: Index
  readonly lastTerm: Term
  /** The number of `batches` that belong to this window. */
  readonly length: number
  /** Shared with other windows. Only {@link append} writes, and only after the end of all windows. */
  readonly batches: Batch[]
  /** For each batch, the bytes of all batches up to and including it. */
  readonly cumulativeBytes: number[]
}

/** A log without entries, which continues after `base`. */
export const emptyLog = ({ index, term }: Position = { index: 0, term: 0 }): Log => ({
  base: { index, term },
  lastIndex: index,
  lastTerm: term,
  length: 0,
  batches: [],
  cumulativeBytes: [],
})

/** The log with new batches at its end. */
export function append(log: Log, added: readonly Batch[]): Log {
  const last = added.at(-1)
  if (last === undefined) return log
  const isNewest = log.batches.length === log.length
  const batches = isNewest ? log.batches : log.batches.slice(0, log.length)
  const cumulativeBytes = isNewest ? log.cumulativeBytes : log.cumulativeBytes.slice(0, log.length)
  let { lastIndex, lastTerm } = log
  let total = cumulativeBytes.at(-1) ?? 0
  for (const batch of added) {
    if (batch.index !== lastIndex + 1 || batch.term < lastTerm) {
      throw new InvariantError(
        `entry ${batch.index}@${batch.term} cannot follow entry ${lastIndex}@${lastTerm}`,
      )
    }
    lastIndex = lastIndexOf(batch)
    lastTerm = batch.term
    batches.push(batch)
    cumulativeBytes.push((total += batch.bytes.length))
  }
  return { base: log.base, lastIndex, lastTerm, length: batches.length, batches, cumulativeBytes }
}

/** The log without the entries after `lastIndex`. */
export function truncate(log: Log, lastIndex: Index): Log {
  if (lastIndex >= log.lastIndex) return log
  const position = positionOf(log, lastIndex)
  const batch = log.batches[position]
  if (batch === undefined) return emptyLog(log.base)
  if (lastIndexOf(batch) === lastIndex) {
    return { ...log, lastIndex, lastTerm: batch.term, length: position + 1 }
  }
  const before: Log = {
    base: log.base,
    lastIndex: batch.index - 1,
    lastTerm: log.batches[position - 1]?.term ?? log.base.term,
    length: position,
    batches: log.batches.slice(0, position),
    cumulativeBytes: log.cumulativeBytes.slice(0, position),
  }
  return append(before, [slice(batch, batch.index, lastIndex)])
}

/** The log without the entries up to `index`. Keeps the whole batch that contains `index`, unless it ends there. */
export function compact(log: Log, index: Index): Log {
  const cut = lastPositionWhere(log, (batch) => lastIndexOf(batch) <= index)
  const last = log.batches[cut]
  if (last === undefined) return log
  return {
    base: { index: lastIndexOf(last), term: last.term },
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    length: log.length - cut - 1,
    batches: log.batches.slice(cut + 1, log.length),
    cumulativeBytes: log.cumulativeBytes.slice(cut + 1, log.length),
  }
}

/** The term of the entry at `index`. 0 for index 0; `undefined` after the last entry and before the base. */
export function termAt(log: Log, index: Index): Term | undefined {
  if (index === log.lastIndex) return log.lastTerm
  if (index === log.base.index) return log.base.term
  if (index > log.lastIndex || index < log.base.index) return undefined
  return log.batches[positionOf(log, index)]?.term
}

/**
 * The entries from `from` to `to`, in batches of at most `maxBytes` together. The first batch is included even if it is larger.
 */
export function read(log: Log, from: Index, to: Index, maxBytes = Infinity): Batch[] {
  const batches: Batch[] = []
  const end = Math.min(to, log.lastIndex)
  let size = 0
  for (let i = positionOf(log, from), next = from; next <= end; i++) {
    const batch = slice(log.batches[i]!, next, end)
    size += batch.bytes.length
    if (batches.length > 0 && size > maxBytes) break
    batches.push(batch)
    next = lastIndexOf(batch) + 1
  }
  return batches
}

/**
 * The last entry up to `index` whose term is at most `term` (§5.3): there the logs may agree. Compacted entries are committed, so they
 * agree everywhere.
 */
export function findConflictByTerm(log: Log, index: Index, term: Term): Index {
  const position = lastPositionWhere(log, (batch) => batch.index <= index && batch.term <= term)
  const batch = log.batches[position]
  if (batch !== undefined) return Math.min(index, lastIndexOf(batch))
  return Math.min(index, log.base.term <= term ? log.base.index : log.base.index - 1)
}

/** The first entry from `index` on that does not have kind `skip`, or the index after the log. */
export function afterSkipped(log: Log, index: Index): Index {
  let next = index
  for (let i = positionOf(log, index); i >= 0 && i < log.length; i++) {
    const batch = log.batches[i]!
    if (batch.kind !== 'skip') break
    next = lastIndexOf(batch) + 1
  }
  return next
}

/** Bytes of the entries after `index`, counted in whole batches. */
export function bytesAfter(log: Log, index: Index): number {
  if (index >= log.lastIndex || log.length === 0) return 0
  const total = log.cumulativeBytes[log.length - 1]!
  const first = index <= log.base.index ? 0 : Math.max(0, positionOf(log, index + 1))
  return total - log.cumulativeBytes[first]! + log.batches[first]!.bytes.length
}

/** Where to compact the log at `index`, so that a tail of at least `bytes` stays before it. Returns the last index to drop. */
export function tailStart(log: Log, index: Index, bytes: number, batchBytes = 0): Index {
  const last = positionOf(log, index)
  const total = log.cumulativeBytes[last] ?? 0
  for (let i = last; i >= 0; i--) {
    const batch = log.batches[i]!
    const kept = total - log.cumulativeBytes[i]! + batchBytes * (last - i)
    if (kept >= bytes) return Math.min(index, lastIndexOf(batch))
  }
  return log.base.index
}

/** The number of batches with entries after `index`. */
export function batchesAfter(log: Log, index: Index): number {
  if (index >= log.lastIndex) return 0
  return index <= log.base.index ? log.length : log.length - positionOf(log, index + 1)
}

/** The position of the batch that contains `index`. -1 for compacted entries. */
function positionOf(log: Log, index: Index): number {
  const newest = log.length - 1
  if (newest >= 0 && log.batches[newest]!.index <= index) return newest
  return lastPositionWhere(log, (batch) => batch.index <= index)
}

/** Binary search: the last batch for which `holds` is true, or -1. It must be true up to some batch, and false after it. */
function lastPositionWhere(log: Log, holds: (batch: Batch) => boolean): number {
  let low = -1
  let high = log.length - 1
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (holds(log.batches[middle]!)) low = middle
    else high = middle - 1
  }
  return low
}
