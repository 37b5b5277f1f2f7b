import {
  concat,
  defer,
  EMPTY,
  endWith,
  finalize,
  first,
  ignoreElements,
  share,
  startWith,
  Subject,
  takeUntil,
  tap,
} from 'rxjs'
import type { Observable, Subscriber, Subscription } from 'rxjs'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import { isWrittenAfter, type Tracked } from '../../../lib/results/tracked.ts'
import type { View } from '../../machines/driver.ts'
import { canRead, isRepairedAfter, MAX_BUSY_MS, type Source } from '../source.ts'
import { progressOf, type NextView } from './progress.ts'
import { auditFor, type PurityAudit } from './purityAudit.ts'
import type { Reader } from './reader.ts'
import { Sleepers } from './sleepers.ts'

/** A database gets so many queries at a time, so that commands do not wait behind thousands. */
const MAX_RUNNING = 64

/** Work that follows the last sooner than this belongs to the same slice. */
const MIN_GAP_MS = 1

/** A query that may read the clock runs so long after a command of another part. The rest of a second is for its turn. */
const OTHER_PARTS_MS = 800

/** Gives a result to one more subscriber, and returns false if none was left. */
type Delivery = () => boolean

/**
 * Runs readers in slices, between which the event loop goes on. A reader sleeps until a change can affect it. Then it is
 * due, perhaps rests, and runs on the latest state. Without readers, the queue neither watches the node nor holds a state.
 */
export class ViewQueue {
  readonly #readers = new Set<Reader>()
  readonly #due = new Set<Reader>()
  readonly #resting = new Map<Reader, Subscription>()
  readonly #running = new Set<Reader>()
  readonly #deliveries = new Set<Delivery>()
  readonly #worked$ = new Subject<void>()
  readonly #audit: PurityAudit | undefined
  readonly #life$: Observable<never>
  readonly #sharedLife$: Observable<never>
  #sleepers = new Sleepers()
  #nextView: NextView | undefined
  #view: View | undefined
  #auditedAt: Index = 0
  #era: readonly unknown[] = []
  #rank = 0
  #turns = 0
  /** Whether work takes time. In a marble test it does not, so no slice ends. */
  #takesTime = false
  #isWorking = false
  /** While views catch up for their end, nothing pauses or rests. */
  #catchUps = 0
  #pause: Subscription | undefined
  /** Begins a slice for the readers that were added in this turn. */
  #start: Subscription | undefined
  /** Joins the runs that commands of other parts cause. */
  #overdue: Subscription | undefined
  #sliceEnd: Millis = 0
  #workedAt: Millis = -Infinity

  constructor(
    readonly source: Source,
    private readonly viewsOf: (source: Source) => NextView,
    /** A slice has at least so many runs, however long they take. */
    private readonly minRuns = 1,
  ) {
    this.#audit = auditFor(source.settings)
    const catchUp$ = defer(() => this.#catchUp())
    source.views.add(catchUp$)
    this.#life$ = progressOf(source).pipe(
      tap(() => this.work()),
      ignoreElements(),
      share(),
      takeUntil(concat(source.handlers.viewEnd$, catchUp$).pipe(ignoreElements(), endWith(true))),
    )
    this.#sharedLife$ = this.#life$.pipe(share())
  }

  /** Is replaced when a restore, a repair or an upgrade may have changed any result. */
  get era(): unknown {
    return this.#era
  }

  get isEmpty(): boolean {
    return this.#readers.size === 0
  }

  /** Emits when readers have run or left. */
  get worked$(): Observable<void> {
    return this.#worked$
  }

  /** Whether readers may lack what the node has applied, even at the end of this turn. */
  get mayLag(): boolean {
    if (this.#pause !== undefined) return true
    const mayPause = this.#takesTime && this.#readers.size > this.minRuns
    return mayPause && (this.#view?.index ?? -1) < this.source.dispatcher.appliedIndex
  }

  /** Returns a test of whether the readers that are due by now have run, or cannot. Later ones do not count. */
  round(): () => boolean {
    const end = this.#turns
    return () => {
      if (this.#isWorking) return false
      const [next] = this.#due
      return this.#pause === undefined || next === undefined || next.turn >= end
    }
  }

  /** Ends a subscriber with the node, and returns false if that is at once. One that comes during a stop has its own time. */
  admit(subscriber: Subscriber<never>): boolean {
    const life$ = this.source.handlers.isStopping ? this.#life$ : this.#sharedLife$
    return !life$.subscribe(subscriber).closed
  }

  /** The application gets a first result at once, if its machine has one. The reader of a client, which `mayWait`, takes its turn. */
  add(reader: Reader, mayWait = false): void {
    const { dispatcher, settings } = this.source
    const start = settings.scheduler.now()
    reader.rank = this.#rank++
    this.#readers.add(reader)
    const view = this.refresh()
    if (view !== undefined && !mayWait && this.#running.size < MAX_RUNNING)
      dispatcher.inContext(() => this.#run(reader, view), undefined)
    else {
      this.wake(reader)
      if (view !== undefined) this.#start ??= this.#later(0, () => (this.#start = undefined))
    }
    this.#takesTime ||= settings.scheduler.now() > start
  }

  delete(reader: Reader): void {
    if (!this.#readers.delete(reader)) return
    this.#release(reader)
    this.#due.delete(reader)
    if (this.#readers.size === 0) this.#reset()
    this.#worked$.next()
  }

  wake(reader: Reader): void {
    this.#release(reader)
    if (!this.#readers.has(reader) || this.#due.has(reader)) return
    reader.turn = this.#turns++
    this.#due.add(reader)
  }

  /** Ends a run that began at `index`. With `pureQueries`, `read` repeats it on proxies. Returns whether the sleep relies on that option. */
  sleep(
    reader: Reader,
    index: Index,
    tracked: Tracked,
    read?: (state: unknown) => unknown,
  ): boolean {
    if (!this.#running.delete(reader)) return false
    const { settings, driver } = this.source
    const { result, names, assumesPurity = false } = tracked
    reader.index = index
    if (index !== this.#view!.index && (!names || isWrittenAfter(driver.written, names, index))) {
      this.wake(reader)
      return false
    }
    const isTried =
      settings.pureQueries && read !== undefined && this.#sleepers.watchReads(reader, read, result)
    if (!isTried) this.#sleepers.watchNames(reader, names)
    if (names && !(driver.reducer ? settings.pureQueries : assumesPurity)) {
      this.#sleepers.watchTime(reader)
      if (index < this.#view!.index) this.#scheduleOverdue()
    }
    if (isTried || assumesPurity) this.#audit?.add(reader, result)
    return isTried || assumesPurity
  }

  deliver(delivery: Delivery): void {
    this.#deliveries.add(delivery)
  }

  /** Wakes the readers that the latest changes affect. Returns the view for a run, or `undefined` if none may be shown now. */
  refresh(): View | undefined {
    const { dispatcher } = this.source
    if (this.#readers.size === 0) return void (this.#era = [])
    if (!canRead(dispatcher, 0)) return void this.#suspend()
    const next = (this.#nextView ??= this.viewsOf(this.source))(this.#view)
    if (next !== undefined) this.#advance(next)
    return this.#view && !isRepairedAfter(this.source, this.#view.index) ? this.#view : undefined
  }

  /** Runs a slice, unless one runs or is scheduled. */
  work(): void {
    const view = this.refresh()
    if (view !== undefined && !this.#isWorking && this.#pause === undefined) this.#slice(view)
    this.#worked$.next()
  }

  /** No view may be shown. Where a restore drops the old state, nothing here may keep that alive. */
  #suspend(): void {
    const { dispatcher } = this.source
    this.#era = []
    if (
      this.#nextView === undefined ||
      dispatcher.failure ||
      !dispatcher.state.snapshots.isStateDropped
    )
      return
    this.#wakeInOrder([...this.#readers])
    for (const reader of this.#readers) reader.forgetState()
    this.#forgetViews()
  }

  #forgetViews(): void {
    this.#deliveries.clear()
    this.#sleepers = new Sleepers()
    this.#view = this.#nextView = undefined
  }

  #advance(view: View): void {
    const { dispatcher, driver } = this.source
    // A restore replaces the facts.
    const era = [driver.facts(), driver.version(), dispatcher.state.comparison.repairedAt]
    const isNewEra = era.some((mark, i) => mark !== this.#era[i])
    if (isNewEra) this.#era = era
    else if (view.index === this.#view?.index && Object.is(view.state, this.#view.state)) return
    this.#view = view
    const affected = this.#sleepers.advance(view, driver.written)
    this.#wakeInOrder([...(isNewEra ? this.#readers : affected)])
    if (this.#sleepers.watchesTime) this.#scheduleOverdue()
  }

  #wakeInOrder(readers: Reader[]): void {
    for (const reader of readers.sort((a, b) => a.rank - b.rank))
      if (reader.watches !== undefined) this.wake(reader)
  }

  #scheduleOverdue(): void {
    this.#overdue ??= this.#later(OTHER_PARTS_MS, () => this.#wakeOverdue())
  }

  #wakeOverdue(): void {
    this.#overdue?.unsubscribe()
    this.#overdue = undefined
    this.#wakeInOrder(this.#sleepers.overdue(this.#view?.index ?? 0))
  }

  #slice({ index }: View): void {
    const { scheduler } = this.source.settings
    const [wasWorking, start] = [this.#isWorking, scheduler.now()]
    if (start - this.#workedAt >= MIN_GAP_MS) this.#sliceEnd = start + MAX_BUSY_MS
    this.#isWorking = true
    const due = this.#due.values()
    for (let runs = 1; this.#step(due) && this.#due.size + this.#deliveries.size > 0; runs++) {
      if (runs < this.minRuns || this.#catchUps > 0 || scheduler.now() < this.#sliceEnd) continue
      this.#pause = this.#later(0, () => this.#resume())
      break
    }
    this.#isWorking = wasWorking
    this.#workedAt = scheduler.now()
    this.#takesTime ||= this.#workedAt > start
    if (this.#audit === undefined || this.#auditedAt === index) return
    this.#auditedAt = index
    const view = this.refresh()
    if (view !== undefined) this.#audit.check(view)
  }

  /** Returns false if there is nothing to do now. */
  #step(due: Iterator<Reader, undefined>): boolean {
    // A subscriber can make the node take a step, or end it.
    const view = this.refresh()
    if (view === undefined) return false
    for (const delivery of this.#deliveries) {
      if (delivery()) return true
      this.#deliveries.delete(delivery)
    }
    const mayWait = this.#catchUps === 0
    if (this.#due.size === 0 || (mayWait && this.#running.size >= MAX_RUNNING)) return false
    const reader = due.next().value!
    this.#due.delete(reader)
    const mayRest = mayWait && reader.restsUntil > this.#workedAt
    const rest = mayRest ? reader.restsUntil - this.source.settings.scheduler.now() : 0
    reader.restsUntil = -Infinity
    if (rest > 0)
      this.#resting.set(
        reader,
        this.#later(rest, () => this.wake(reader)),
      )
    else this.#run(reader, view)
    return true
  }

  #run(reader: Reader, view: View): void {
    this.#running.add(reader)
    try {
      reader.run(view)
    } catch (error) {
      reader.fail(error)
    }
  }

  #later(ms: Millis, prepare: () => void): Subscription {
    const { dispatcher, settings } = this.source
    const work = (): void => (prepare(), this.work())
    return settings.scheduler.schedule(() => dispatcher.inContext(work, undefined), ms)
  }

  #resume(): void {
    this.#pause?.unsubscribe()
    this.#pause = undefined
    this.#workedAt = -Infinity
  }

  #release(reader: Reader): void {
    this.#sleepers.delete(reader)
    this.#audit?.delete(reader)
    this.#running.delete(reader)
    this.#resting.get(reader)?.unsubscribe()
    this.#resting.delete(reader)
  }

  #reset(): void {
    this.#resume()
    this.#start?.unsubscribe()
    this.#overdue?.unsubscribe()
    this.#start = this.#overdue = undefined
    this.#forgetViews()
    this.#era = []
  }

  /** Completes when every subscriber has what this server has applied by now. Most machines answer at once. */
  #catchUp(): Observable<unknown> {
    const { dispatcher } = this.source
    if (this.#readers.size === 0 || !canRead(dispatcher, 0)) return EMPTY
    const { appliedIndex } = dispatcher.state
    this.#catchUps++
    this.#resume()
    for (const reader of this.#resting.keys()) this.wake(reader)
    const view = this.refresh()
    this.#wakeOverdue()
    // Also within a slice, whose subscriber ends the node.
    if (view !== undefined) dispatcher.inContext(() => this.#slice(view), undefined)
    return this.#worked$.pipe(
      startWith(undefined),
      first(
        () => this.#readers.size === 0 || !canRead(dispatcher, 0) || !this.#lacks(appliedIndex),
      ),
      finalize(() => this.#catchUps--),
    )
  }

  #lacks(index: Index): boolean {
    for (const readers of [this.#due, this.#running])
      for (const reader of readers) if (reader.index < index) return true
    return this.#deliveries.size > 0 || (this.#view?.index ?? -1) < index
  }
}
