import type { Batch } from '../../../lib/protocol/batch.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { structuredCodec } from '../../../lib/codec.ts'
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
  /** Entries whose result could not be encoded. */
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
    results.push(isApplied && one.ok ? one.result : undefined)
  }
  return { index, term, kind, count, bytes, version, stamp, skipped, failed, results }
}

const codec = structuredCodec()

export function encodeWaiting(batches: readonly Waiting[]): Uint8Array {
  try {
    return codec.encode(batches)
  } catch {
    return codec.encode(batches.map(withEncodableResults))
  }
}

export const decodeWaiting = (bytes: Uint8Array): readonly Waiting[] =>
  codec.decode(bytes) as Waiting[]

/** Machines may return anything. */
function withEncodableResults(batch: Waiting): Waiting {
  const lost = [...(batch.lost ?? [])]
  const results = batch.results.map((result, i) => {
    try {
      return codec.decode(codec.encode(result))
    } catch {
      return void lost.push(batch.index + i)
    }
  })
  return { ...batch, results, lost }
}
