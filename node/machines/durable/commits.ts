import type { Subscription } from 'rxjs'
import type { Database } from './database.ts'
import type { Queries } from './queries.ts'
import type { Task } from './tasks.ts'
import type { DriverContext } from './driverContext.ts'

/** Decides when the open transaction of a database is committed, and holds queries back until then. */
export class Commits<C> {
  /** Runs during the machine's `commitDelay`. */
  #commitTimer: Subscription | undefined
  #isCommitDue = false
  #reportedChanges: unknown

  constructor(
    private readonly context: DriverContext<C>,
    private readonly database: Database<C>,
    private readonly queries: Pick<Queries<never, unknown>, 'areWaiting' | 'pause' | 'resume'>,
  ) {}

  /** Only further commands can join an open transaction. After a failure it may have half of a call's effects. */
  needsCommit(): boolean {
    if (!this.database.hasOpenTransaction || this.context.failure !== undefined) return false
    const hasOtherWork = this.context.tasks.length + this.context.chunks.length > 0
    // A stop drops a held transaction, as a crash would.
    if (this.database.isHeld) return hasOtherWork && this.context.stopped === undefined
    return this.#isCommitDue || this.queries.areWaiting || hasOtherWork
  }

  *commit(): Task {
    yield* this.database.commit()
    this.onCommitted()
  }

  /** Queries see only committed transactions, so they wait from the first result on that has none. */
  delayCommit(): void {
    if (this.context.stopped !== undefined) return
    this.queries.pause()
    this.#commitTimer ??= this.context.scheduler.schedule(() => {
      this.#isCommitDue = true
      this.context.runner.wake()
    }, this.context.machine.commitDelay)
  }

  onCommitted(): void {
    this.#commitTimer?.unsubscribe()
    this.#commitTimer = undefined
    this.#isCommitDue = false
    this.reportChanges()
    this.queries.resume()
  }

  reportChanges(): void {
    const { changes } = this.database.journal.facts
    if (
      this.context.machine.changes === undefined &&
      this.context.machine.versionHashes === undefined
    )
      return
    if (changes === this.#reportedChanges) return
    this.#reportedChanges = changes
    this.context.events.next({ type: 'changesHashed', at: this.context.scheduler.now(), changes })
  }

  stop(): void {
    this.#commitTimer?.unsubscribe()
  }
}
