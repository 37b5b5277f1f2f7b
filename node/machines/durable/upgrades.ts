import type { Batch } from '../../../lib/protocol/batch.ts'
import { otherFullMembers } from '../../../lib/protocol/comparison/lostState.ts'
import { MachineFailed, MigrationChanged, UnknownVersion } from '../../../lib/protocol/errors.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import { hasPresentUpgrades, namingIn } from '../../../lib/protocol/entries/naming.ts'
import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { filterBatches } from '../../../lib/protocol/log.ts'
import type { State } from '../../../lib/protocol/state.ts'
import { firstChanged, hashesIn, versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import type { DurableMachine } from '../../../lib/types/durableMachine.ts'
import { appliedUpgrade, checkVersion, failedUpgrade } from '../common/versions.ts'
import type { Journal } from './journal.ts'
import { wait, type Task } from './tasks.ts'

type Upgradable = Pick<
  DurableMachine<never, unknown>,
  | 'version'
  | 'versionHashes'
  | 'priorUpgrades'
  | 'earlierHashes'
  | 'formerHashes'
  | 'versionNames'
  | 'upgrade'
>

/** The machine's hashes, with that of an earlier release wherever a log or a database has that. */
export const hashesBeside = (
  { versionHashes = [], priorUpgrades = [], earlierHashes = [], formerHashes = [] }: Upgradable,
  recorded: readonly string[] = [],
): string[] =>
  versionHashes.map((hash, i) =>
    [priorUpgrades[i]?.hash, earlierHashes[i], formerHashes[i]].includes(recorded[i])
      ? (recorded[i] ?? hash)
      : hash,
  )

/** Only earlier releases write an upgrade without hashes, except in entry 1. */
function hashesOfRelease(machine: Upgradable, batch: Batch): readonly string[] | undefined {
  const level = namingIn(batch)?.seal ?? 0
  if (allows(level, 'downPartsByMarkers')) return machine.versionHashes
  // A refusal in entry 1 stops a server of 0.4, so no database has that result.
  if (allows(level, 'foldersAsTheirTools'))
    return machine.priorUpgrades?.map(({ hash, isRefused }, i) =>
      isRefused ? machine.versionHashes![i]! : hash,
    )
  return hasPresentUpgrades(batch) ? machine.earlierHashes : machine.formerHashes
}

/** The first new version whose migration the database has had at another place, in the order of an earlier release. */
function findRepeated(machine: Upgradable, { facts }: Journal, hashes: readonly string[]): number {
  const { versionHashes = [], priorUpgrades, earlierHashes = versionHashes } = machine
  const moved = facts.changes.versionHashes.filter(
    (hash, i) => hash !== (priorUpgrades?.[i]?.hash ?? versionHashes[i]),
  )
  const isRepeated = (hash: string, i: number): boolean =>
    i >= facts.version && hash !== earlierHashes[i] && moved.includes(hash)
  return hashes.findIndex(isRepeated) + 1
}

/** Runs all upgrades of an entry, or none. */
export function* applyUpgrade(
  machine: Upgradable,
  journal: Journal,
  batch: Batch,
  stamp: Stamp | undefined,
): Task<AppliedBatch> {
  const { index, term } = batch
  const version = versionIn(batch)!
  checkVersion(machine, version, index)
  const hashes = hashesBeside(machine, hashesIn(batch) ?? hashesOfRelease(machine, batch))
  const repeated = findRepeated(machine, journal, hashes.slice(0, version))
  if (repeated > 0) {
    const name = machine.versionNames?.[repeated - 1] ?? repeated
    const text = `migration ${name} has run already: rename the files that have not run, so that they come last`
    return failedUpgrade(batch, new Error(text))
  }
  // The first migrations share entry 1 with the level.
  const seal = namingIn(batch)?.seal ?? journal.facts.seal
  for (let next = journal.facts.version + 1; next <= version; next++) {
    const isOther = hashes[next - 1] !== machine.versionHashes?.[next - 1]
    const isPrior = isOther && hashes[next - 1] === machine.priorUpgrades?.[next - 1]?.hash
    const isEarlier = isOther && !isPrior && hashes[next - 1] === machine.earlierHashes?.[next - 1]
    const isFormer = isOther && !isPrior && !isEarlier
    try {
      const entry = { index, term, stamp, seal, isPrior, isEarlier, isFormer }
      const result = yield* wait(machine.upgrade?.(next, entry))
      if (result?.ok !== false) continue
      // Without hashes, a server with corrected code could not tell that the entry failed on the others.
      if (hashesIn(batch) === undefined) throw result.error
      return failedUpgrade(batch, result.error)
    } catch (cause) {
      const entry = index === 1 ? undefined : index
      throw new MachineFailed(`upgrade to version ${next} at entry ${index}`, index, cause, entry)
    }
  }
  if (version > journal.facts.version) journal.facts.version = version
  journal.recordHashes(hashes)
  return appliedUpgrade(batch, journal.facts.version)
}

/** Why a server must not apply an entry. */
export interface Obstacle {
  readonly error: Error
  /** Its code may be the entry's in another text. It runs that code if no other server has a database. */
  readonly canRebuild?: boolean
}

/**
 * Finds an upgrade that names other code than this server has. It may have failed, and been corrected or taken back
 * since: only the database of a server that ran it can tell.
 */
export function findOtherCode(
  machine: Upgradable,
  inForce: number,
  batch: Batch,
  state: State,
): Obstacle | undefined {
  const hashes = hashesIn(batch)
  if (hashes === undefined) return undefined
  const { version: known = 0, versionNames } = machine
  if (hashes.length > known) return { error: new UnknownVersion(hashes.length, known, batch.index) }
  const [wanted, own] = [hashes.slice(inForce), hashesBeside(machine, hashes).slice(inForce)]
  const certain = firstChanged(wanted, own)
  const changed =
    otherFullMembers(state).length === 0
      ? certain
      : wanted.findIndex((hash, i) => hash !== own[i]) + 1
  if (!changed) return undefined
  const version = inForce + changed
  const error = new MigrationChanged(version, batch.index, versionNames?.[version - 1])
  return { error, canRebuild: certain === undefined && !wasCorrected(batch, hashes, state) }
}

/** A later upgrade with other code and no higher version shows that this one has failed. */
const wasCorrected = ({ index }: Batch, hashes: readonly string[], { log }: State): boolean =>
  filterBatches(log, (batch) => hashesIn(batch) !== undefined, index + 1)
    .map(hashesIn)
    .some((later) => later && later.length <= hashes.length && later.join() !== hashes.join())
