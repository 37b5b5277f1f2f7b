import type { Subscription } from 'rxjs'
import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import { isAudit } from '../../../lib/protocol/entries/barriers.ts'
import { needsManifest } from '../../../lib/protocol/comparison/startCheck.ts'
import type { SnapshotChunk, Step } from '../../../lib/protocol/turn.ts'
import type { Index, Millis, Position } from '../../../lib/protocol/types.ts'
import { hashesIn } from '../../../lib/protocol/entries/upgrades.ts'
import { outgrowsWitness } from '../common/versions.ts'
import type { Database } from './database.ts'
import type { Queries } from './queries.ts'
import type { Task } from './tasks.ts'
import type { Obstacle } from './upgrades.ts'
import type { ReplayCheck } from './replayCheck.ts'
import { BarrierHashes } from './barrierHashes.ts'
import type { Commits } from './commits.ts'
import type { DriverContext } from './driverContext.ts'

/** Transactions of an asynchronous machine follow each other without a pause for this long. */
const MAX_BUSY_MS = 20

/** Brings a database up to date, with committed entries or with the chunks of a snapshot. */
export class Applier<C> {
  /** The last entry that was reported as applied. The database can be ahead of it. */
  applied: Position = { index: 0, term: 0 }
  /** Leaves the event loop to others between two transactions. */
  #pause: Subscription | undefined
  /** The last upgrade that has waited for a heartbeat. */
  #announced: Index = 0
  /** Why the log cannot bring the database up to date, while it waits for a snapshot. */
  #loss: Obstacle | undefined
  #busySince: Millis | undefined
  readonly #hashes: BarrierHashes<C>

  constructor(
    private readonly context: DriverContext<C>,
    private readonly database: Database<C>,
    private readonly queries: Pick<Queries<never, unknown>, 'pause' | 'resume'>,
    private readonly replay: Pick<ReplayCheck, 'copyFailures'>,
    private readonly commits: Commits<C>,
  ) {
    this.#hashes = new BarrierHashes(context, database)
  }

  /** Queues the entries and the chunk of a step. Fails the node, and returns false, if the database does not fit them. */
  accept(step: Step, before: Step): boolean {
    const { state, committed, restore } = step
    const { repair } = before.state.comparison
    const { database } = this
    const isRepairOver = repair?.loss !== undefined && state.comparison.repair === undefined
    const rebuilds = isRepairOver && this.#loss?.canRebuild === true
    try {
      database.checkCluster(state)
      if (rebuilds) database.rebuild(state)
      if (restore !== undefined) database.checkSnapshot(restore, state.log)
    } catch (error) {
      this.context.fail(error)
      return false
    }
    database.isWitness ||= outgrowsWitness(step, this.context.machine)
    if (this.#loss === undefined) database.backlog.push(committed)
    if (rebuilds) this.#loss = undefined
    if (restore !== undefined) this.context.chunks.push(restore)
    return true
  }

  nextTask(): Task | undefined {
    if (this.database.backlog.first !== undefined)
      return this.#pause === undefined ? this.#applyNext() : undefined
    const chunk = this.context.chunks.shift()
    return chunk && this.#restore(chunk)
  }

  stop(): void {
    this.#pause?.unsubscribe()
  }

  *#applyNext(): Task {
    const { context, database } = this
    const { scheduler, events, step } = context
    const obstacle = database.findObstacle(step.state)
    if (obstacle !== undefined) return this.#lose(obstacle)
    const next = database.backlog.first!
    if (next.index > Math.max(this.#announced, database.index) && hashesIn(next)) {
      // A migration can block this thread. Followers that learn of its commit first run it at the same time.
      this.#announced = next.index
      return this.#pauseFor(context.settings.heartbeat)
    }
    const begun = scheduler.now()
    const busySince = (this.#busySince ??= begun)
    const batches = yield* database.applyNext(step.state.log)
    const { batch } = batches.at(-1)!
    const index = lastIndexOf(batch)
    this.applied = { index, term: batch.term }
    if (database.hasOpenTransaction) this.commits.delayCommit()
    else this.commits.onCommitted()
    const { outcomes, failed } = database.journal.facts
    this.replay.copyFailures(failed, batches[0]!.batch.index, index)
    const at = scheduler.now()
    const isChecked = batch.index === database.index && needsManifest(context.step.state, batch)
    if (isChecked) events.next({ type: 'checking', at, index })
    const inherited = batches[0]!.isCovered ? index : undefined
    events.next({ type: 'applied', at, index, batches, outcomes, inherited, took: at - begun })
    if (isChecked) events.next({ type: 'checked', at, index, manifest: yield* database.manifest() })
    const barrier = batch.index === database.index ? this.#hashes.findBarrier(batch) : undefined
    if (barrier && isAudit(barrier.ticket)) this.#hashes.scan(barrier)
    else if (barrier) yield* this.#hashes.hash(barrier)
    const hasMore = database.backlog.first !== undefined && !events.closed
    // Steps during a transaction suggest a machine that does not block. But they can be microtasks, so it pauses too.
    if (hasMore && step !== context.step && scheduler.now() - busySince < MAX_BUSY_MS) return
    this.#busySince = undefined
    if (hasMore) this.#pauseFor(0)
  }

  *#restore(chunk: SnapshotChunk): Task {
    const {
      mark: { index, term },
      isLast,
    } = chunk
    const { journal, isWitness } = this.database
    if (this.database.lacks(chunk) && !isWitness) {
      const { base } = this.context.step.state.log
      return this.#lose(this.#loss ?? { error: this.database.behind(base.index + 1) }, index)
    }
    if (isLast) this.queries.pause()
    yield* this.database.restore(chunk)
    if (isLast) {
      this.applied = { index, term }
      this.#loss = undefined
      this.commits.reportChanges()
    }
    const { outcomes, fingerprints } = this.database.journal.facts
    this.context.events.next({
      type: 'pieceRestored',
      at: this.context.scheduler.now(),
      index,
      isLast,
      outcomes,
      fingerprints,
      isKept: journal === this.database.journal,
    })
    this.queries.resume()
  }

  #lose(loss: Obstacle, snapshot?: Index): void {
    this.#loss = loss
    this.database.backlog.clear()
    this.context.events.next({
      type: 'stateLost',
      at: this.context.scheduler.now(),
      snapshot,
      ...loss,
    })
  }

  #pauseFor(delay: Millis): void {
    this.#pause = this.context.scheduler.schedule(() => {
      this.#pause = undefined
      this.context.runner.wake()
    }, delay)
  }
}
