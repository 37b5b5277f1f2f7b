import type { EngineSettings } from '../../../lib/options/settings.ts'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { partVersionsIn } from '../../../lib/protocol/entries/marks.ts'
import type { PartVersions } from '../../../lib/protocol/entries/partVersions.ts'
import { versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import { PartRenumbered } from '../../../lib/protocol/errors.ts'
import { filterBatches, type Log } from '../../../lib/protocol/log.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { findContradiction } from '../../combine/contradiction.ts'

/** The versions of the parts, with the entry that has marked them. */
export interface StoredVersions extends PartVersions {
  readonly index: Index
}

interface Versioned {
  readonly version: number
  partVersions: StoredVersions | undefined
}

/**
 * The law: at each version that a cluster has had, every release gives each part the version that it had then. So an
 * upgrade runs once. The first mark of a version counts, unless `failEntries` names it.
 */
export class VersionCheck {
  constructor(
    private readonly machine: { readonly version?: number },
    private readonly failEntries: EngineSettings['failEntries'] = [],
  ) {}

  /** Call it before the machine gets a batch. Throws `PartRenumbered`. */
  before(batch: Batch, facts: Versioned, log: Log): void {
    const marked = storedIn(batch)
    if (marked === undefined && versionIn(batch) === undefined) return
    const isFirst = marked?.version === facts.version && !hasStoredVersions(facts)
    const stored = isFirst && this.#counts(marked) ? marked : facts.partVersions
    facts.partVersions = this.checked(stored, log)
  }

  /**
   * Returns the versions of a state if they count. Throws `PartRenumbered`. Marks follow their upgrade, so this looks
   * ahead in the log: no command must run with wrong versions, and the advice must fit the later marks too.
   */
  checked(stored: StoredVersions | undefined, log?: Log): StoredVersions | undefined {
    const { machine } = this
    const marked = log ? filterBatches(log, (it) => storedIn(it) !== undefined).map(storedIn) : []
    const all = [stored, ...marked].filter((it) => this.#counts(it))
    const history = all.filter((it, i) => all.findIndex((one) => one.version >= it.version) === i)
    const problem = findContradiction(machine, history)
    if (problem === undefined) return this.#counts(stored) ? stored : undefined
    const entries = all.filter((it) => findContradiction(machine, [it])).map((it) => it.index)
    throw new PartRenumbered(problem, [...new Set(entries)])
  }

  /** Code that lacks the version stops with `UnknownVersion` instead. */
  #counts(stored: StoredVersions | undefined): stored is StoredVersions {
    const { machine, failEntries } = this
    if (stored === undefined || stored.version > (machine.version ?? 0)) return false
    return failEntries === 'find' || !failEntries.includes(stored.index)
  }
}

/** Whether the stored versions are those of the version in force. */
export const hasStoredVersions = ({ version, partVersions }: Versioned): boolean =>
  (partVersions?.version ?? 0) >= version

function storedIn(batch: Batch): StoredVersions | undefined {
  const versions = partVersionsIn(batch)
  return versions && { ...versions, index: batch.index }
}
