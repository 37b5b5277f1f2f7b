import type { Batch } from '../../../lib/protocol/batch.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { structuredCodec } from '../../../lib/codec.ts'
import { isStorable, shareResult } from '../../../lib/results/kept.ts'
import { unplainPartOf } from '../../../lib/results/plain.ts'
import { ResultReader, ResultWriter, type StoredValue } from '../../../lib/results/stored.ts'
import type { CommandResult } from './sessions.ts'

/** A batch that waits for consumers, with what `apply` had and returned. It is stored: do not rename the fields. */
export interface Waiting extends Batch {
  readonly version: number
  readonly stamp: Stamp | undefined
  /** Entries without an applied command. */
  readonly skipped: readonly Index[]
  readonly failed: readonly Index[]
  /** One for each entry. */
  readonly results: readonly unknown[]
  /** Entries whose result could not be stored. */
  readonly lost?: readonly Index[]
}

export function waitingIn(
  { batch, results: applied }: AppliedBatch,
  failed: readonly Index[],
  version: number,
  stamp: Stamp | undefined,
): Waiting {
  const { index, term, kind, count, bytes } = batch
  const skipped: Index[] = []
  const results: unknown[] = []
  for (let i = 0, next = 0; i < count; i++) {
    const one = applied[next] as CommandResult | undefined
    const isApplied = one?.index === index + i
    if (isApplied) next++
    else skipped.push(index + i)
    // The sessions have done that for requests.
    if (isApplied && kind === 'command') shareResult(one)
    results.push(isApplied && one.ok ? one.result : undefined)
  }
  return { index, term, kind, count, bytes, version, stamp, skipped, failed, results }
}

const codec = structuredCodec()

/** Results that are not stored, by the indexes of their entries. */
export type Unstored = Map<Index, unknown>

/** Adds the results that are too large for the bytes to `unstored`. */
export function encodeWaiting(
  given: readonly Waiting[],
  level: number,
  unstored?: Unstored,
): Uint8Array {
  const batches = given.map((batch) => withStorableResults(batch, unstored))
  try {
    return encodeBatches(batches, level)
  } catch {
    const [writer, reader] = [new ResultWriter(level), new ResultReader()]
    const copy = (result: unknown): unknown => reader.decode(writer.encode(result))
    return encodeBatches(
      batches.map((batch) => withEncodableResults(batch, copy)),
      level,
    )
  }
}

/** Batches without records of tables are a bare list, which release 0.4 reads. */
function encodeBatches(batches: readonly Waiting[], level: number): Uint8Array {
  const stored = new ResultWriter(level).encode(batches)
  return stored.tables === undefined ? stored.value : codec.encode(stored)
}

function withStorableResults(batch: Waiting, unstored: Unstored | undefined): Waiting {
  const lost: Index[] = []
  const results = batch.results.map((result, i) => {
    if (!isStorable(result)) unstored?.set(batch.index + i, result)
    else if (unplainPartOf(result) === undefined) return result
    return void lost.push(batch.index + i)
  })
  return lost.length === 0 ? batch : withLost(batch, results, lost)
}

/** Puts the results back that `encodeWaiting` has left out. */
export const withUnstored = (batch: Waiting, unstored: Unstored): Waiting =>
  batch.lost === undefined
    ? batch
    : {
        ...batch,
        results: batch.results.map((result, i) => unstored.get(batch.index + i) ?? result),
        lost: batch.lost.filter((index) => !unstored.has(index)),
      }

export function decodeWaiting(bytes: Uint8Array): readonly Waiting[] {
  const found = codec.decode(bytes) as Waiting[] | StoredValue
  return Array.isArray(found) ? found : (new ResultReader().decode(found) as Waiting[])
}

/** Machines may return anything. */
function withEncodableResults(batch: Waiting, copy: (result: unknown) => unknown): Waiting {
  const lost: Index[] = []
  const results = batch.results.map((result, i) => {
    try {
      return copy(result)
    } catch {
      return void lost.push(batch.index + i)
    }
  })
  return withLost(batch, results, lost)
}

/** Release 0.4 expects the indexes in order. */
const withLost = (batch: Waiting, results: readonly unknown[], lost: Index[]): Waiting => ({
  ...batch,
  results,
  lost: lost.concat(batch.lost ?? []).sort((a, b) => a - b),
})
