import { mapPayloads, type Batch } from '../../../lib/protocol/batch.ts'
import { readAcknowledgement } from '../../../lib/protocol/requests/acknowledgements.ts'
import {
  SESSION_HEADER_BYTES,
  readOwner,
  RequestReader,
} from '../../../lib/protocol/requests/sessions.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { Applied } from '../../../lib/types/node.ts'
import { shareResult } from '../../../lib/results/kept.ts'
import type { CommandResult, Sessions } from './sessions.ts'
import type { SkippedEntries } from './skippedEntries.ts'

/** An applied batch of requests. `results` has only the requests that were applied here for the first time. */
export interface AppliedRequests<C, R> extends AppliedBatch {
  readonly results: readonly Applied<C, R>[]
  readonly entryResults: readonly EntryResult[]
}

/**
 * The result of an entry, or of an earlier one with the same request id. `succeeded` if only that is left of it, and
 * `undefined` if nothing is. `belowFloor` if the request was never applied, and never will be.
 */
export type EntryResult = CommandResult | 'succeeded' | 'belowFloor' | undefined

export function upgradeFailureIn(applied: AppliedBatch): { readonly error: unknown } | undefined {
  if (applied.batch.kind !== 'noop') return undefined
  const result = (applied as Partial<AppliedRequests<never, never>>).entryResults?.[0]
  return typeof result === 'object' && !result.ok ? result : undefined
}

/** Applies the command in `bytes` from `start` to `end`. */
export type Apply<C, R> = (
  bytes: Uint8Array,
  start: number,
  end: number,
  index: Index,
  term: Term,
) => Applied<C, R>

/** Applies the requests that were not applied before (§8). */
export function applyRequests<C, R>(
  { sessions, skipped }: { readonly sessions: Sessions; readonly skipped: SkippedEntries },
  batch: Batch,
  apply: Apply<C, R>,
): AppliedRequests<C, R> {
  const { term } = batch
  const reader = new RequestReader()
  const results: Applied<C, R>[] = []
  const entryResults = mapPayloads(batch, (bytes, start, end, index): EntryResult => {
    const request = reader.read(bytes, start, end)
    if (request === undefined) {
      const acknowledgement = readAcknowledgement(bytes, start, end)
      if (acknowledgement !== undefined) sessions.acknowledge(acknowledgement)
      return void skipped.add(index)
    }
    if (!('session' in request)) {
      const session = { index, term }
      sessions.open(session, request, readOwner(bytes, start, end))
      return { index, term, ok: true, result: session }
    }
    const known = sessions.lookup(request, index)
    if (known !== 'first') {
      skipped.add(index)
      return known === 'expired' ? undefined : known
    }
    const outcome = apply(bytes, start + SESSION_HEADER_BYTES, end, index, term)
    shareResult(outcome)
    results.push(outcome)
    const result: CommandResult = outcome.ok
      ? { index, term, ok: true, result: outcome.result }
      : { index, term, ok: false, error: outcome.error }
    sessions.storeResult(request, result)
    return result
  })
  return { batch, results, entryResults }
}
