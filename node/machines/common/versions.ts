import type { Batch } from '../../../lib/protocol/batch.ts'
import { messageOf, UnknownVersion } from '../../../lib/protocol/errors.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { isStateless } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import type { Reporting } from '../../notices/notices.ts'
import { upgradeFailureIn, type AppliedRequests } from './deduplication.ts'

/** Throws `UnknownVersion` if the machine's code lacks the version that is in force at `index`. */
export function checkVersion(
  machine: { readonly version?: number },
  version: number,
  index: Index,
): void {
  const known = machine.version ?? 0
  if (version > known) throw new UnknownVersion(version, known, index)
}

/** No upgrade waits for a witness, whose machine otherwise learns of its role only with the first command. */
export const outgrowsWitness = (
  { state, committed }: Step,
  machine: { readonly version?: number },
): boolean =>
  committed.some((batch) => (versionIn(batch) ?? 0) > (machine.version ?? 0)) && isStateless(state)

/** An applied upgrade. Its caller gets the version in force, and `commits$` gets nothing. */
export const appliedUpgrade = (batch: Batch, version: number): AppliedRequests<never, never> => ({
  batch,
  results: [],
  entryResults: [{ index: batch.index, term: batch.term, ok: true, result: version }],
})

/** An upgrade that has changed nothing. */
export const failedUpgrade = (batch: Batch, error: unknown): AppliedRequests<never, never> => ({
  batch,
  results: [],
  entryResults: [{ index: batch.index, term: batch.term, ok: false, error }],
})

/** Does nothing for other batches. `version` is in force. */
export function reportFailedUpgrade(
  applied: AppliedBatch,
  version: number,
  { notices }: Reporting,
): void {
  const failure = upgradeFailureIn(applied)
  if (failure === undefined) return
  const message = `the upgrade at entry ${applied.batch.index} failed, and version ${version} stays in force: ${messageOf(failure.error)}`
  notices.report('upgrade-failed', message, failure.error)
}
