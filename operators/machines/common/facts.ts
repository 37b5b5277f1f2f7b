import { lastIndexOf } from '../../../lib/batch.ts'
import type { Stamp } from '../../../lib/entries/stamps.ts'
import { NO_CHANGES, type Changes } from '../../../lib/state/changes.ts'
import { addFailures, NO_OUTCOMES, type Outcomes } from '../../../lib/state/outcomes.ts'
import type { AppliedBatch, Fingerprint } from '../../../lib/events.ts'
import type { Index } from '../../../lib/types.ts'
import { isSeal, sealIn, versionIn } from '../../../lib/entries/upgrades.ts'
import { ConsumerPositions } from './consumerPositions.ts'
import { upgradeFailureIn } from './deduplication.ts'
import { FailedEntries } from './failedEntries.ts'
import type { TermStamp } from './logClock.ts'
import { Outbox } from './outbox.ts'
import { Sessions, type CommandResult } from './sessions.ts'
import { SkippedEntries } from './skippedEntries.ts'
import { waitingIn } from './waiting.ts'

/**
 * All that a node knows beside its machine's state, for reducers and durable machines alike. Applied entries change it.
 * The table in `ways.ts` must say how each field travels, or it does not compile.
 */
export interface Facts {
  sessions: Sessions
  /** Entries without an applied command. */
  skipped: SkippedEntries
  failed: FailedEntries
  /** The version in force. */
  version: number
  /** See `node.seal`. */
  isSealed: boolean
  hasSecondSeal: boolean
  /** No later entry has changed the version or the seal. */
  switchedAt: Index
  stamp: TermStamp | undefined
  consumers: ConsumerPositions
  outbox: Outbox
  /** What servers compare, with the next two. */
  outcomes: Outcomes
  fingerprints: readonly Fingerprint[]
  /** Only a database has them. */
  changes: Changes
}

/** The facts before the first entry. */
export const noFacts = (): Facts => ({
  sessions: new Sessions(),
  skipped: new SkippedEntries(),
  failed: new FailedEntries(),
  version: 0,
  isSealed: false,
  hasSecondSeal: false,
  switchedAt: 0,
  stamp: undefined,
  consumers: new ConsumerPositions(),
  outbox: new Outbox(),
  outcomes: NO_OUTCOMES,
  fingerprints: [],
  changes: NO_CHANGES,
})

/** The level of `node.seal`, or 0. */
export const sealOf = ({ isSealed, hasSecondSeal }: Facts): number =>
  hasSecondSeal ? 2 : Number(isSealed)

/** Call it for each applied batch of any kind, in order. Returns the entries that failed. */
export function record(
  facts: Facts,
  applied: AppliedBatch,
  stamp: Stamp | undefined,
  maxLagBytes: number,
): readonly Index[] {
  const { batch, results } = applied
  const { consumers, outbox } = facts
  const failed: Index[] = upgradeFailureIn(applied) ? [batch.index] : []
  for (const { ok, index } of results as readonly CommandResult[]) if (!ok) failed.push(index)
  facts.failed.add(batch.index, failed)
  facts.outcomes = addFailures(facts.outcomes, failed)
  if (isSeal(batch) || versionIn(batch) !== undefined) {
    facts.switchedAt = batch.index
    facts.isSealed ||= isSeal(batch)
    facts.hasSecondSeal ||= sealIn(batch) === 2
  }
  consumers.apply(batch)
  if (results.length > 0 && outbox.isWanted(consumers.positions))
    outbox.add(waitingIn(applied, failed, facts.version, stamp))
  outbox.trim(consumers.positions, lastIndexOf(batch), maxLagBytes)
  return failed
}

/** Servers that have restarted at different entries still share one of these. */
const MAX_FINGERPRINTS = 4

export function addFingerprint(facts: Facts, fingerprint: Fingerprint): Fingerprint {
  facts.fingerprints = [...facts.fingerprints, fingerprint].slice(-MAX_FINGERPRINTS)
  return fingerprint
}

/** Forgets entries before this index, as the log does. */
export function compact({ skipped, failed, outbox, consumers }: Facts, before: Index): void {
  skipped.compact(before)
  failed.compact(before)
  if (consumers.positions.size === 0 && before > 1) outbox.dropUpTo(before - 1)
}
