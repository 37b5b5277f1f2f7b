import {
  AsyncSubject,
  concat,
  concatMap,
  defer,
  filter,
  identity,
  map,
  Observable,
  of,
  type Observer,
  type OperatorFunction,
  type Subscriber,
  type Subscription,
} from 'rxjs'
import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import { uses } from '../../../lib/protocol/additions/behaviours.ts'
import {
  barriersAfter,
  isAudit,
  isDaily,
  ticketIn,
} from '../../../lib/protocol/entries/barriers.ts'
import { needsManifest } from '../../../lib/protocol/comparison/startCheck.ts'
import { evidenceOf } from '../../../lib/protocol/comparison/evidence.ts'
import { NotConnected, Stopped, UpgradeRefused } from '../../../lib/protocol/errors.ts'
import type { Event, LoadedEvent } from '../../../lib/protocol/events.ts'
import { messageOf } from '../../../lib/protocol/support/messageOf.ts'
import type { RequestHeader } from '../../../lib/protocol/requests/sessions.ts'
import { isWanted } from '../../../lib/protocol/snapshots/take.ts'
import type { DiskEvent, DiskRequest, Loaded, ReadChunk } from '../../../lib/protocol/storage.ts'
import { UNHASHED } from '../../../lib/protocol/comparison/state/comparison.ts'
import type { SnapshotChunk, Step } from '../../../lib/protocol/turn.ts'
import type { Index, Millis, Position } from '../../../lib/protocol/types.ts'
import { hashesIn } from '../../../lib/protocol/entries/upgrades.ts'
import { trackingOf, type Tracked, type Written } from '../../../lib/results/tracked.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import type { Codec } from '../../../lib/codec.ts'
import type { DurableHost, DurableMachine } from '../../../lib/types/durableMachine.ts'
import { commandTraits } from '../../../lib/support/commandList.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { FrozenState } from '../frozenState.ts'
import { snapshots, type Capture } from '../../../operators/engine/effects/snapshots.ts'
import { compact, type Facts } from '../common/facts.ts'
import type { MachineDriver, View } from '../driver.ts'
import { barrierFinder, type Barrier } from '../common/hashes.ts'
import { MARKER } from '../common/marker.ts'
import type { CommandResult } from '../common/sessions.ts'
import { outgrowsWitness } from '../common/versions.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { EngineSettings } from '../../../lib/options/settings.ts'
import { covered } from '../common/restores.ts'
import { canReplace } from './damage.ts'
import { freezeDatabase } from './backups.ts'
import { Database } from './database.ts'
import { Queries } from './queries.ts'
import { Receivers } from './receivers.ts'
import { watchShortages } from './shortages.ts'
import { runTask, TaskRunner, wait, type Task } from './tasks.ts'
import type { Obstacle } from './upgrades.ts'
import { ReplayCheck } from './replayCheck.ts'

/** Transactions of an asynchronous machine follow each other without a pause for this long. */
const MAX_BUSY_MS = 20

/** The shares of the time in which a database reads for an audit. A new server waits for the first. */
const [COPY_SHARE, DAILY_SHARE] = [0.5, 0.1]

/** Machines that a stopped node has yet to close. The next node of `raft$` opens the same one. */
const closing = new WeakMap<object, Promise<void>>()

/** Turns the steps of a node into tasks for its database, runs one at a time, and turns their results into events. */
export class DurableDriver<C, Q, A> implements MachineDriver<Q, A> {
  readonly snapshots: OperatorFunction<Step, Event>
  readonly restored = covered
  readonly written: Written
  #onReleased!: () => void
  readonly released = new Promise<void>((resolve) => (this.#onReleased = resolve))
  readonly #database: Database<C>
  readonly #queries: Queries<Q, A>
  readonly #findBarrier = barrierFinder()
  readonly #receivers = new Receivers()
  readonly #replay = new ReplayCheck(
    (event) => this.#events.next(event),
    () => this.settings.scheduler.now(),
  )
  readonly #stopping = new AbortController()
  readonly #opened$ = new AsyncSubject<never>()
  readonly #runner = new TaskRunner(
    () => this.#nextTask(),
    (error) => this.#fail(error),
  )
  /** Tasks that run before the next transaction. */
  readonly #tasks = new Fifo<Task>()
  /** Chunks to restore, after the backlog. */
  readonly #chunks = new Fifo<SnapshotChunk>()
  /** Requests for chunks that await the check of the snapshot, by reader. */
  readonly #withheld = new Map<string, ReadChunk>()
  #events!: Subscriber<Event>
  #step!: Step
  /** The last entry that was reported as applied. The database can be ahead of it. */
  #applied: Position = { index: 0, term: 0 }
  /** Leaves the event loop to others between two transactions. */
  #pause: Subscription | undefined
  /** Runs during the machine's `commitDelay`. */
  #commitTimer: Subscription | undefined
  #isCommitDue = false
  /** The last upgrade that has waited for a heartbeat. */
  #announced: Index = 0
  /** Why the log cannot bring the database up to date, while it waits for a snapshot. */
  #loss: Obstacle | undefined
  #reportedChanges: unknown
  #busySince: Millis | undefined
  /** Finishes this server's snapshot, unless a follower still needs the log. */
  #tryCompact: (() => void) | undefined
  #failure: ErrorOptions | undefined
  #stopped: Stopped | undefined

  constructor(
    private readonly machine: DurableMachine<C, unknown, Q, A>,
    private readonly settings: EngineSettings & Reporting & { readonly codec: Codec<C> },
  ) {
    const { signal } = this.#stopping
    const onShortage = watchShortages(settings, (lacks) =>
      this.#events.next({ type: 'machineShort', at: settings.scheduler.now(), lacks }),
    )
    const host: DurableHost = {
      signal,
      onShortage: (shortage) => void (signal.aborted || onShortage(shortage)),
    }
    this.#database = new Database(machine, settings, this.#replay, host, {
      now: () => settings.scheduler.now(),
      isKept: (reason) => {
        const { finding } = this.#step.state.comparison.audit
        return finding?.reason === reason && finding.isKept
      },
      onChecked: (reason) => this.#onChecked(reason),
    })
    this.written = trackingOf(machine)?.written ?? new Map()
    this.#queries = new Queries(machine, new NotConnected(settings.id))
    this.snapshots = snapshots(
      {
        capture: () => this.#capture(),
        forget: (before) => compact(this.facts(), before),
      },
      settings.scheduler,
    )
  }

  /** Loads the log once the database is open. Chunks for followers come from the database, not from the storage. */
  readonly storage: Storage = (requests) =>
    concat(
      this.#opened$,
      defer(() =>
        requests.pipe(
          filter((request) => !this.#isForFollower(request)),
          this.settings.storage,
          this.#database.damage ? concatMap((event) => this.#afterDiscard(event)) : identity,
          map((event) => this.#onDiskEvent(event)),
        ),
      ),
    )

  readonly apply: OperatorFunction<Step, Event> = (steps) =>
    new Observable<Event>((subscriber) => {
      this.#events = subscriber
      this.#runner.keepContext()
      this.#queries.start()
      subscriber.add(() => this.#stop())
      subscriber.add(
        steps.subscribe({
          next: (step) => this.#onStep(step),
          error: (error: unknown) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      )
      this.#enqueue(this.#open())
    })

  facts(): Facts {
    return this.#database.journal.facts
  }

  version(): number {
    return this.#database.journal.facts.version
  }

  lastKnown(): Index {
    return this.#database.index
  }

  /** Hides the placeholders of commands that are being applied. */
  find(request: RequestHeader): CommandResult | undefined {
    const result = this.facts().sessions.find(request)
    return result !== undefined && result.index <= this.#applied.index ? result : undefined
  }

  query(query: Q, observer: Observer<A>): void {
    this.#queries.submit(query, observer)
    if (this.#database.hasOpenTransaction) this.#runner.wake()
  }

  track(query: Q, observer: Observer<Tracked>): void {
    this.#queries.track(query, this.settings.pureQueries, observer)
    if (this.#database.hasOpenTransaction) this.#runner.wake()
  }

  view(of: { readonly query?: Q }, observer: Pick<Observer<View>, 'next' | 'error'>): void {
    this.#enqueue(this.#queries.view(of, this.#database, observer))
  }

  freeze(): Observable<FrozenState> {
    return freezeDatabase({
      database: this.#database,
      scheduler: this.settings.scheduler,
      enqueue: (task) => this.#enqueue(task),
      stopped: () => this.#stopped,
    })
  }

  hasQueries(): boolean {
    return this.#queries.areOpen
  }

  rehearse(version: number, done: () => void, fail: (error: unknown) => void): void {
    this.#enqueue(this.#rehearse(version, done, fail))
  }

  *#rehearse(version: number, done: () => void, fail: (error: unknown) => void): Task {
    if (this.#stopped !== undefined) return fail(this.#stopped)
    try {
      if (version > this.version()) yield* wait(this.machine.rehearse?.(this.version(), version))
    } catch (cause) {
      return fail(new UpgradeRefused(version, cause))
    }
    done()
  }

  *#open(): Task {
    yield* wait(closing.get(this.machine))
    yield* this.#database.open()
    this.#opened$.complete()
    if (this.#database.damage === undefined) this.#queries.resume()
  }

  /** Only the log tells whether anything can replace a damaged database. */
  #afterDiscard(event: DiskEvent): Observable<DiskEvent> {
    if (event.type !== 'restored') return of(event)
    return new Observable((subscriber) => this.#enqueue(this.#discard(event, subscriber)))
  }

  *#discard(loaded: Loaded, observer: Observer<Loaded>): Task {
    if (!canReplace(this.settings.protocol, loaded)) throw this.#database.damage!
    yield* this.#database.discard()
    observer.next(loaded)
    observer.complete()
    this.#queries.resume()
  }

  #isForFollower(request: DiskRequest): request is ReadChunk {
    return request.type === 'readChunk' && request.reader !== this.settings.id
  }

  get #canScan(): boolean {
    return this.machine.scan !== undefined && uses(this.settings.protocol, 'audits')
  }

  #onDiskEvent(event: DiskEvent): DiskEvent | Omit<LoadedEvent, 'at'> {
    if (event.type === 'restored') {
      this.#replay.saved = new Set(event.failed)
      const { version: machineVersion, clock, versionHashes, build } = this.machine
      const commands = commandTraits(this.machine)
      const audits = this.#canScan && { canScan: true as const }
      const machine = { hasClock: clock === true, versionHashes, build, ...commands, ...audits }
      // A crash can leave a backup's database with the rows of the old cluster.
      const isOld = event.snapshot?.origin && this.#database.index < event.snapshot.index
      if (isOld) return { ...event, machineVersion, machine }
      const { evidence, facts } = this.#database.journal
      const [{ fingerprints }, isDatabaseEmpty] = [facts, this.#database.index === 0]
      return { ...event, machineVersion, machine, evidence, fingerprints, isDatabaseEmpty }
    }
    // A database that is as new as the snapshot needs no more of it.
    const isCovered = event.type === 'chunkRead' && event.index <= this.#database.index
    return isCovered ? { ...event, isLast: true } : event
  }

  #onStep(step: Step): void {
    const { difference, repair } = (this.#step ?? step).state.comparison
    const { state, committed, restore, disk } = (this.#step = step)
    const database = this.#database
    const isRepairOver = repair?.loss !== undefined && state.comparison.repair === undefined
    const rebuilds = isRepairOver && this.#loss?.canRebuild === true
    try {
      database.checkCluster(state)
      if (rebuilds) database.rebuild(state)
      if (restore !== undefined) database.checkSnapshot(restore, state.log)
    } catch (error) {
      return this.#fail(error)
    }
    database.isWitness ||= outgrowsWitness(step, this.machine)
    if (this.#loss === undefined) database.backlog.push(committed)
    if (rebuilds) this.#loss = undefined
    if (state.comparison.difference !== difference) this.#tasks.push(this.#saveEvidence())
    if (restore !== undefined) this.#chunks.push(restore)
    for (const request of disk) {
      if (this.#isForFollower(request)) this.#tasks.push(this.#readChunk(request))
    }
    this.#tryCompact?.()
    this.#replay.onState(state)
    this.#runner.wake()
  }

  #enqueue(task: Task): void {
    this.#tasks.push(task)
    this.#runner.wake()
  }

  #nextTask(): Task | undefined {
    const { backlog, source } = this.#database
    if (this.#needsCommit()) return this.#commit()
    if (this.#tasks.length > 0 || this.#stopped !== undefined) return this.#tasks.shift()
    if (source.isClosable && !this.#receivers.areReading(this.#step)) return source.close()
    if (backlog.first !== undefined)
      return this.#pause === undefined ? this.#applyNext() : undefined
    const chunk = this.#chunks.shift()
    return chunk && this.#restore(chunk)
  }

  /** Only further commands can join an open transaction. After a failure it may have half of a call's effects. */
  #needsCommit(): boolean {
    if (!this.#database.hasOpenTransaction || this.#failure !== undefined) return false
    const hasOtherWork = this.#tasks.length + this.#chunks.length > 0
    // A stop drops a held transaction, as a crash would.
    if (this.#database.isHeld) return hasOtherWork && this.#stopped === undefined
    return this.#isCommitDue || this.#queries.areWaiting || hasOtherWork
  }

  *#commit(): Task {
    yield* this.#database.commit()
    this.#onCommitted()
  }

  /** Queries see only committed transactions, so they wait from the first result on that has none. */
  #delayCommit(): void {
    if (this.#stopped !== undefined) return
    this.#queries.pause()
    this.#commitTimer ??= this.settings.scheduler.schedule(() => {
      this.#isCommitDue = true
      this.#runner.wake()
    }, this.machine.commitDelay)
  }

  #onCommitted(): void {
    this.#commitTimer?.unsubscribe()
    this.#commitTimer = undefined
    this.#isCommitDue = false
    this.#reportChanges()
    this.#queries.resume()
  }

  #reportChanges(): void {
    const { changes } = this.#database.journal.facts
    if (this.machine.changes === undefined && this.machine.versionHashes === undefined) return
    if (changes === this.#reportedChanges) return
    this.#reportedChanges = changes
    this.#events.next({ type: 'changesHashed', at: this.settings.scheduler.now(), changes })
  }

  *#saveEvidence(): Task {
    if (this.#failure !== undefined) return
    yield* this.#database.saveEvidence(evidenceOf(this.settings.id, this.#step.state.comparison))
  }

  #lose(loss: Obstacle, snapshot?: Index): void {
    this.#loss = loss
    this.#database.backlog.clear()
    this.#events.next({ type: 'stateLost', at: this.settings.scheduler.now(), snapshot, ...loss })
  }

  #pauseFor(delay: Millis): void {
    this.#pause = this.settings.scheduler.schedule(() => {
      this.#pause = undefined
      this.#runner.wake()
    }, delay)
  }

  *#applyNext(): Task {
    const { scheduler } = this.settings
    const step = this.#step
    const obstacle = this.#database.findObstacle(step.state)
    if (obstacle !== undefined) return this.#lose(obstacle)
    const next = this.#database.backlog.first!
    if (next.index > Math.max(this.#announced, this.#database.index) && hashesIn(next)) {
      // A migration can block this thread. Followers that learn of its commit first run it at the same time.
      this.#announced = next.index
      return this.#pauseFor(this.settings.heartbeat)
    }
    const begun = scheduler.now()
    const busySince = (this.#busySince ??= begun)
    const batches = yield* this.#database.applyNext(step.state.log)
    const { batch } = batches.at(-1)!
    const index = lastIndexOf(batch)
    this.#applied = { index, term: batch.term }
    if (this.#database.hasOpenTransaction) this.#delayCommit()
    else this.#onCommitted()
    const { outcomes, failed } = this.facts()
    this.#replay.copyFailures(failed, batches[0]!.batch.index, index)
    const at = scheduler.now()
    const isChecked = batch.index === this.#database.index && needsManifest(this.#step.state, batch)
    if (isChecked) this.#events.next({ type: 'checking', at, index })
    const inherited = batches[0]!.isCovered ? index : undefined
    this.#events.next({
      type: 'applied',
      at,
      index,
      batches,
      outcomes,
      inherited,
      took: at - begun,
    })
    if (isChecked)
      this.#events.next({ type: 'checked', at, index, manifest: yield* this.#database.manifest() })
    const barrier = batch.index === this.#database.index ? this.#findBarrier(batch) : undefined
    if (barrier && isAudit(barrier.ticket)) this.#scan(barrier)
    else if (barrier) yield* this.#hash(barrier)
    const hasMore = this.#database.backlog.first !== undefined && !this.#events.closed
    // Steps during a transaction suggest a machine that does not block. But they can be microtasks, so it pauses too.
    if (hasMore && step !== this.#step && scheduler.now() - busySince < MAX_BUSY_MS) return
    this.#busySince = undefined
    if (hasMore) this.#pauseFor(0)
  }

  /** Commands wait for a hash, so it also serves the barriers that follow without a change between them. */
  *#hash(first: Barrier): Task {
    const later = barriersAfter(this.#step.state, first.index)
      .filter((batch) => !isAudit(ticketIn(batch)!))
      .map(this.#findBarrier)
    const value = yield* this.#database.hash()
    const at = this.settings.scheduler.now()
    for (const barrier of [first, ...later]) {
      if (barrier) this.#events.next({ type: 'hashed', at, hash: { ...barrier, value } })
    }
  }

  /** Nobody waits for the barriers of a replay, and an open transaction would hide rows. */
  #scan(barrier: Barrier): void {
    const { scheduler, now } = this.settings
    const report = (value: string): void =>
      this.#events.next({ type: 'scanned', at: scheduler.now(), hash: { ...barrier, value } })
    const { hasOpenTransaction, isWitness } = this.#database
    if (!this.#canScan || this.#step.state.catchUp !== 'done' || hasOpenTransaction || isWitness)
      return report(UNHASHED)
    this.#events.next({ type: 'scanning', at: scheduler.now(), ...barrier, time: now() })
    const share = isDaily(barrier.ticket) ? DAILY_SHARE : COPY_SHARE
    const scanning = this.#database.hash(() => this.machine.scan!(share))
    runTask(scanning, report, (error) => this.#fail(error))
  }

  #onChecked(reason: string | undefined): void {
    if (reason !== undefined)
      this.#events.next({ type: 'damageFound', at: this.settings.scheduler.now(), reason })
    const requests = [...this.#withheld.values()]
    this.#withheld.clear()
    for (const request of requests) this.#enqueue(this.#readChunk(request))
  }

  *#restore(chunk: SnapshotChunk): Task {
    const {
      mark: { index, term },
      isLast,
    } = chunk
    const { journal, isWitness } = this.#database
    if (this.#database.lacks(chunk) && !isWitness) {
      const { base } = this.#step.state.log
      return this.#lose(this.#loss ?? { error: this.#database.behind(base.index + 1) }, index)
    }
    if (isLast) this.#queries.pause()
    yield* this.#database.restore(chunk)
    if (isLast) {
      this.#applied = { index, term }
      this.#loss = undefined
      this.#reportChanges()
    }
    const { outcomes, fingerprints } = this.facts()
    this.#events.next({
      type: 'pieceRestored',
      at: this.settings.scheduler.now(),
      index,
      isLast,
      outcomes,
      fingerprints,
      isKept: journal === this.#database.journal,
    })
    this.#queries.resume()
  }

  *#readChunk(request: ReadChunk): Task {
    const database = this.#database
    // A new leader may still restore this snapshot itself. It asks again, as for a lost chunk.
    if (this.#stopped !== undefined || database.index < request.index) return
    if (this.#step.state.comparison.audit.saved.damage !== undefined) return
    this.#withheld.delete(request.reader)
    const chunk = yield* database.source.read(request, database.index)
    if (chunk === undefined) return void this.#withheld.set(request.reader, request)
    const at = this.settings.scheduler.now()
    this.#receivers.onChunk(request.reader, request.offset, at)
    this.#events.next({ ...request, ...chunk, type: 'chunkRead', at })
  }

  /** This server's own snapshot is the marker alone, written once the database is on disk. */
  #capture(): Capture {
    const position = this.#applied
    let isClosed = false
    const next: Capture['next'] = (give) => {
      const tryCompact = (): void => {
        const isRequested = isWanted(this.#step.state)
        if (isRequested || !this.#receivers.needLog(this.#step, position.index)) give(MARKER, true)
      }
      const onSynced = (): void => {
        if (isClosed) return
        this.#tryCompact = tryCompact
        tryCompact()
      }
      this.#enqueue(this.#startSync(onSynced))
    }
    const close = (): void => {
      isClosed = true
      this.#tryCompact = undefined
    }
    return { position, next, close }
  }

  *#startSync(onSynced: () => void): Task {
    yield* this.#database.awaitSync()
    if (this.#stopped !== undefined) return
    runTask(this.#database.sync(), onSynced, (error) => this.#fail(error))
  }

  #fail(cause: unknown): void {
    this.#failure ??= { cause }
    if (this.#stopped === undefined) return this.#events.error(cause)
    if (cause === this.#stopped) return
    // The streams of a stopped node have ended, so only its log can report the error.
    this.settings.notices.report('machine-failed', messageOf(cause), cause)
  }

  /** The task that runs is finished first, so the machine never closes during a call. */
  #stop(): void {
    this.#stopped = new Stopped('none', this.#failure)
    this.#stopping.abort()
    this.#pause?.unsubscribe()
    this.#commitTimer?.unsubscribe()
    closing.set(this.machine, this.released)
    this.#queries.stop(this.#stopped)
    this.#replay.stop(this.#stopped)
    this.#enqueue(this.#close())
  }

  *#close(): Task {
    try {
      yield* this.#database.close()
    } finally {
      if (closing.get(this.machine) === this.released) closing.delete(this.machine)
      this.#onReleased()
    }
  }
}
