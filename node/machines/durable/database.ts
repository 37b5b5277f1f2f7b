import { lastIndexOf, type Batch } from '../../../lib/protocol/batch.ts'
import { type Evidence } from '../../../lib/protocol/comparison/state/comparison.ts'
import { atOnce } from '../../../lib/protocol/comparison/hashValue.ts'
import {
  DatabaseBehind,
  messageOf,
  MigrationChanged,
  WrongDatabase,
} from '../../../lib/protocol/errors.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { hasBatch, read, type Log } from '../../../lib/protocol/log.ts'
import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { isStateless } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import { showCluster } from '../../../lib/protocol/entries/naming.ts'
import {
  UNHASHED,
  type Component,
  type Manifest,
} from '../../../lib/protocol/comparison/state/manifest.ts'
import type { SumAt } from '../../../lib/protocol/comparison/state/replay.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { SnapshotChunk } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { firstChanged } from '../../../lib/protocol/entries/upgrades.ts'
import type { Codec } from '../../../lib/codec.ts'
import type {
  Awaitable,
  DurableHost,
  DurableMachine,
  DurableRow,
} from '../../../lib/types/durableMachine.ts'
import type { Veto } from '../common/failEntries.ts'
import { MARKER, matchesMarker } from '../common/marker.ts'
import { VersionCheck } from '../common/storedVersions.ts'
import { findOrphan } from '../timers/orphans.ts'
import { checkVersion, reportFailedUpgrade } from '../common/versions.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { EngineSettings } from '../../../lib/options/settings.ts'
import { Backlog } from './backlog.ts'
import { findingIn, isDamage } from './damage.ts'
import { areWhole, Journal } from './journal.ts'
import { rowsOfNewCluster } from './backups.ts'
import { SnapshotSource, type Checks } from './snapshotSource.ts'
import { callMachine, wait, type Task } from './tasks.ts'
import { Transactions } from './transactions.ts'
import { findOtherCode, hashesBeside, type Obstacle } from './upgrades.ts'
import type { Replaying } from './replayCheck.ts'

/** Each chunk costs a round trip, and ends the leader's open transaction. */
const CHUNK_BYTES = 1024 * 1024
const JOURNAL_BYTES = 256 * 1024

/**
 * The database of a durable machine, and its relation to the log. The database's own position decides which entries it
 * gets, wherever log and snapshot say that the server stands. Run one of its tasks at a time.
 */
export class Database<C> {
  readonly backlog = new Backlog()
  readonly source: SnapshotSource
  journal = new Journal([], 0)
  readonly #transactions: Transactions<C>
  readonly #versionCheck: VersionCheck
  #isOpen = false
  /** Why `open` has left the database closed. */
  damage: Error | undefined
  /** A witness has no commands, so its database gets nothing more. */
  isWitness = false
  /** The identity of the log's cluster, once it is confirmed. */
  #cluster: string | undefined
  #rebuildsUpTo: Index = 0
  /** The open transaction has a failure or a migration. */
  #hasUnsaved = false
  #hasBegun = false
  #syncing: Awaitable<void> = undefined

  constructor(
    private readonly machine: DurableMachine<C, unknown, never, unknown>,
    private readonly settings: EngineSettings & Reporting & { readonly codec: Codec<C> },
    private readonly replay: Replaying,
    private readonly host: DurableHost,
    checks: Checks,
    veto?: Veto,
  ) {
    this.#transactions = new Transactions(machine, settings, this.backlog, replay, veto)
    this.#versionCheck = new VersionCheck(machine, settings.failEntries)
    const { maxAppendBytes, snapshotChunkBytes = Math.min(CHUNK_BYTES, maxAppendBytes) } = settings
    this.source = new SnapshotSource(machine, snapshotChunkBytes, checks)
  }

  /** The last entry in the database. */
  get index(): Index {
    return this.journal.position.index
  }

  get sum(): SumAt | undefined {
    const { since, latest } = this.journal.facts.changes
    const committed = latest.at(-1)
    return this.#transactions.openSum ?? (committed && [committed[0], since, committed[1]])
  }

  get hasOpenTransaction(): boolean {
    return this.#transactions.isOpen
  }

  /** Whether the open transaction waits for the check of the start. */
  get isHeld(): boolean {
    return this.#transactions.isOpen && this.#transactions.isHeld
  }

  *commit(): Task {
    yield* this.#hasUnsaved ? this.#save() : this.#transactions.commit(this.journal)
  }

  /** The fingerprint, and the sum of the changes if the machine has one here. Only sums with the same beginning are equal. */
  *manifest(): Task<Manifest> {
    return { components: [...this.#sums(), ...(yield* this.#fingerprint())], parts: [] }
  }

  /** Like `manifest`, but a sum that covers the commands saves the fingerprint, which may read every row. */
  *digest(): Task<Manifest> {
    const { seal } = this.journal.facts
    const counts = this.machine.changesBeginAtSeal !== true || allows(seal, 'stamps')
    const sums = counts ? this.#sums() : []
    return { components: sums.length > 0 ? sums : yield* this.#fingerprint(), parts: [] }
  }

  #sums(): readonly Component[] {
    const { since, latest } = this.journal.facts.changes
    const [index, sum] = latest.at(-1) ?? []
    return index === this.index ? [[`changes:${since}`, String(sum)]] : []
  }

  /** An error leaves the manifest without it: the start of a peer must not stop this server. */
  *#fingerprint(): Task<readonly Component[]> {
    const { machine } = this
    if (this.hasOpenTransaction && machine.fingerprintSeesOpenRows !== true) return []
    try {
      const value = yield* wait(machine.fingerprint?.())
      return value === undefined ? [] : [['fingerprint:', String(value)]]
    } catch {
      return []
    }
  }

  *open(): Task {
    let rows: readonly DurableRow[] = []
    try {
      rows = yield* this.#call('open its database', () => this.machine.open(this.host))
      this.#isOpen = true
      this.#load(rows)
    } catch (error) {
      if (this.machine.discard === undefined || (!isDamage(error) && areWhole(rows))) throw error
      this.damage = error as Error
      return yield* this.close()
    }
    const doubt = this.machine.openFindings?.doubt
    if (doubt !== undefined)
      this.settings.notices.report(
        'database-touched',
        `${doubt}. This server goes on with it, and compares its rows with those of any other members`,
      )
    // The last process may have ended between the commit of a failure and its sync.
    if (this.journal.facts.outcomes.failed.length > 0) yield* this.sync()
  }

  /** The error for a log that begins too late for this database. */
  behind(firstIndex: Index): DatabaseBehind {
    const discarded = this.index === 0 ? this.machine.openFindings?.discarded : undefined
    return new DatabaseBehind(this.index, firstIndex, discarded)
  }

  /** Opens an empty database in place of the damaged one. */
  *discard(): Task {
    const damage = this.damage!
    const path = yield* this.#call('move its database aside', () => this.machine.discard!())
    const message = `this server replaces its database, and keeps the damaged one at ${path}: ${messageOf(findingIn(damage))}`
    this.settings.notices.report('database-discarded', message, damage)
    yield* this.open()
    if (this.damage !== damage) throw this.damage!
  }

  #load(rows: readonly DurableRow[]): void {
    const { snapshotBytes, maxConsumerLagBytes } = this.settings
    this.journal = new Journal(rows, Math.min(JOURNAL_BYTES, snapshotBytes), maxConsumerLagBytes)
    const { facts } = this.journal
    // Such sums are 0 at the seal on all servers, wherever each began to keep them.
    if (this.machine.changesBeginAtSeal === true) facts.changes = { ...facts.changes, since: 0 }
    checkVersion(this.machine, this.journal.facts.version, this.index)
    const { versionHashes = [], versionNames } = this.machine
    const recorded = facts.changes.versionHashes
    const changed = firstChanged(recorded, hashesBeside(this.machine, recorded))
    if (changed !== undefined)
      throw new MigrationChanged(changed, undefined, versionNames?.[changed - 1])
    const orphan = atOnce(findOrphan(this.machine, facts.timers))
    if (orphan !== undefined)
      throw new WrongDatabase(`this code cannot take over the database: ${orphan}`)
    facts.partVersions = this.#versionCheck.checked(facts.partVersions)
    this.journal.recordHashes(versionHashes)
  }

  /** Throws `WrongDatabase` as soon as the log proves to be of another cluster. */
  checkCluster({ cluster: { identity }, log, snapshots }: State): void {
    if (this.#cluster !== undefined || !identity.isConfirmed) return
    this.#cluster = identity.id
    const { cluster = identity.id } = this.journal
    if (cluster === identity.id || isRecoveredAfter(log, this.index)) return
    // The last process ended between unpacking a backup and replacing its rows.
    const origin = snapshots.latest?.origin
    if (origin?.identity === cluster && origin?.index === this.index) return
    throw new WrongDatabase(
      `the database belongs to ${showCluster(cluster)}, and the log to ${showCluster(identity.id)}: ` +
        'give this server the `storage` and the database that were used together, or an empty database',
    )
  }

  /** Returns why this server's code must not apply the first entry of the backlog. */
  findObstacle(state: State): Obstacle | undefined {
    const batch = this.backlog.first!
    const { failEntries } = this.settings
    if (this.isWitness || batch.index <= this.index) return undefined
    if (failEntries !== 'find' && failEntries.includes(batch.index)) return undefined
    const obstacle = findOtherCode(this.machine, this.journal.facts.version, batch, state)
    this.isWitness = obstacle !== undefined && isStateless(state)
    const isAccepted = obstacle?.canRebuild === true && batch.index <= this.#rebuildsUpTo
    return this.isWitness || isAccepted ? undefined : obstacle
  }

  /** No server has a database to give, so this one takes up the log again. A snapshot that is restored brings its entries itself. */
  rebuild({ log, commitIndex, applyingIndex, snapshots }: State): void {
    if (this.index < log.base.index) throw this.behind(log.base.index + 1)
    this.#rebuildsUpTo = commitIndex
    if (snapshots.restoring === undefined)
      this.backlog.push(read(log, this.index + 1, applyingIndex))
  }

  /** Applies or skips the first entries of the backlog. */
  *applyNext(log: Log): Task<readonly AppliedBatch[]> {
    const { backlog, journal } = this
    this.isWitness ||= backlog.first!.kind === 'withheld'
    if (!this.#hasBegun) this.#checkStoredSum()
    if (!this.isWitness && backlog.first!.index > this.index) {
      journal.setCluster(this.#cluster ?? journal.cluster)
      const { outcomes } = journal.facts
      const { version } = journal.facts
      this.#versionCheck.before(backlog.first!, journal.facts, log)
      const applied = yield* this.#transactions.run(journal)
      const isMigrated = journal.facts.version > version && this.machine.versionHashes !== undefined
      this.#hasUnsaved ||= journal.facts.outcomes !== outcomes || isMigrated
      if (this.#hasUnsaved && !this.isHeld) yield* this.#save()
      reportFailedUpgrade(applied[0]!, version, this.settings)
      return applied
    }
    const skipped: AppliedBatch[] = []
    const last = this.isWitness ? Infinity : this.index
    while (backlog.first !== undefined && backlog.first.index <= last) {
      const batch = backlog.shift(last - backlog.first.index + 1)
      if (lastIndexOf(batch) === last) this.#checkTerm(batch, log)
      skipped.push({ batch, results: [], isCovered: !this.isWitness })
    }
    return skipped
  }

  #checkStoredSum(): void {
    this.#hasBegun = true
    const { since, regular } = this.journal.facts.changes
    const stored = regular.find(([index]) => index === this.replay.owedAt)
    if (stored) this.replay.checkStoredSum?.([stored[0], since, stored[1]])
  }

  /** Call it between transactions. */
  *saveEvidence(evidence: Evidence | undefined): Task {
    const { journal } = this
    if (!this.#isOpen || evidence?.difference === journal.evidence?.difference) return
    journal.setEvidence(evidence)
    const rows = journal.finish(journal.position)
    yield* this.#call('record a difference', () => this.machine.commit(rows))
    yield* this.#save()
  }

  /** Failures and migrations go to the disk before they are reported: other code must not change them in a replay. */
  *#save(): Task {
    this.#hasUnsaved = false
    yield* this.commit()
    yield* this.awaitSync()
    yield* this.sync()
  }

  /** An error of the machine leaves the state without a hash. */
  *hash(take = () => this.machine.hash?.()): Task<string> {
    try {
      return String((yield* wait(take())) ?? UNHASHED)
    } catch {
      return UNHASHED
    }
  }

  #checkTerm({ kind, term }: Batch, log: Log): void {
    const { position } = this.journal
    // A survivor's database may have entries that its log lost. That is safe if all new servers need a copy of it.
    if (term === position.term || (kind === 'skip' && log.base.index > 0)) return
    throw new WrongDatabase(
      `the database ends with entry ${position.index} of term ${position.term}, which has term ${term} in the log: ` +
        'move the database away, so that the log builds a new one',
    )
  }

  /** A snapshot without a database needs this one. The log brings it that far, if it can. */
  checkSnapshot(chunk: SnapshotChunk, log: Log): void {
    const { mark } = chunk
    if (!matchesMarker(chunk)) {
      throw new WrongDatabase(
        `the snapshot of entry ${mark.index} is that of a reducer: a durable machine needs a cluster of its own`,
      )
    }
    if (!this.lacks(chunk) || this.index < log.base.index) return
    this.backlog.push(read(log, this.index + 1, mark.index))
  }

  /** Whether the chunk ends a snapshot that has no database, and is ahead of this one. */
  lacks({ mark, offset, bytes, isLast }: SnapshotChunk): boolean {
    return isLast && offset + bytes.length === MARKER.length && this.index < mark.index
  }

  /** Stages a chunk, unless the database is as new as the snapshot. The last chunk replaces the database. */
  *restore(chunk: SnapshotChunk): Task {
    const { mark, offset, bytes, isLast } = chunk
    this.isWitness ||= isLast && offset + bytes.length === 0
    if (this.isWitness) return
    if (this.index < mark.index) yield* this.#unpack(chunk)
    if (!isLast || mark.origin === undefined) return
    // A later snapshot may now replace the backup's, so the new cluster's rows must be on disk, whichever process wrote them.
    yield* this.awaitSync()
    yield* this.sync()
  }

  *#unpack({ mark, offset, bytes, isLast }: SnapshotChunk): Task {
    const action = `restore the snapshot of entry ${mark.index}`
    const data = bytes.subarray(Math.max(0, MARKER.length - offset))
    const start = Math.max(0, offset - MARKER.length)
    if (data.length > 0) yield* this.#call(action, () => this.machine.stage(data, start))
    if (!isLast) return
    yield* this.source.close()
    yield* this.awaitSync()
    const rows = yield* this.#call(action, () => this.machine.restore())
    const renewed = mark.origin && rowsOfNewCluster(rows, mark, this.#cluster)
    this.#load(renewed?.rows ?? rows)
    if (renewed) yield* this.#call(action, () => this.machine.commit(renewed.writes))
    if (this.index < mark.index) throw new DatabaseBehind(this.index, mark.index + 1)
  }

  /** Puts the database on disk. Once this task has begun, transactions may run beside it. */
  sync(): Task {
    return this.#call(
      `put the entries up to ${this.index} on disk`,
      () => (this.#syncing = this.machine.sync()),
    )
  }

  *awaitSync(): Task {
    try {
      yield* wait(this.#syncing)
    } catch {
      // The task of `sync` reports the error.
    }
  }

  *close(): Task {
    if (!this.#isOpen) return
    this.#isOpen = false
    try {
      yield* this.awaitSync()
      yield* this.source.close()
    } finally {
      yield* this.#call('close its database', () => this.machine.close())
    }
  }

  #call<T>(action: string, call: () => Awaitable<T>): Task<T> {
    return callMachine(action, this.index + 1, call)
  }
}

/** A recovered cluster has a new identity, and continues with the database of the lost one. */
const isRecoveredAfter = (log: Log, index: Index): boolean =>
  hasBatch(log, ({ kind }) => kind === 'skip', index + 1)
