import {
  catchError,
  concatWith,
  EMPTY,
  forkJoin,
  defaultIfEmpty,
  defer,
  filter,
  finalize,
  map,
  merge,
  mergeMap,
  of,
  Subject,
  switchMap,
  takeUntil,
  tap,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { hasCommands } from '../../../lib/protocol/comparison/digests.ts'
import { Reading } from '../../../lib/protocol/comparison/hashValue.ts'
import type { AppliedBatch, Event } from '../../../lib/protocol/events.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import { inSlices } from '../../../lib/support/inSlices.ts'
import type { HeldStates } from '../../memory/heldStates.ts'
import type { Digest } from '../driver.ts'
import { manifestOf, type Depth } from '../manifests/manifests.ts'
import type { Application } from './application.ts'
import { withTimers } from '../timers/pendingTimers.ts'

/** A digest is followed by a rest of this many times its cost, which leaves it 2.5 % of a core. */
const REST = 40
/** Reading the rows of tables gets 0.4 %. */
const REST_OF_ROWS = 250
/** A lone server may save up this much rest, for some commands in a row. */
const SAVED_REST: Millis = 2_000
/** Beside the hashing, each digest costs a lone server an event and a new bookmark. */
const COST_OF_USE: Millis = 0.2
/** A lone server takes a digest of this cost before it gives a result. */
const COST_AT_ONCE: Millis = 2

/** Each upload of an archive has a digest of this cost. */
const COST_FOR_ARCHIVE: Millis = 25
const QUIET_MS = 100

/** The least cost of a digest, which also holds in virtual time. */
const leastCost = ({ work }: Reading): Millis => 0.05 + work / 30_000

type Source = Pick<
  Application<never, unknown>,
  'view' | 'current' | 'dropped' | 'facts' | 'isWitness'
>

/** Takes the digests of a reducer's state: at the entries that the protocol wants, and for whoever else asks. */
export class Digests {
  readonly #due$ = new Subject<void>()
  readonly #later$ = new Subject<Millis>()
  readonly #replaced$ = new Subject<void>()
  #state: State | undefined
  #begunAt: Index = 0
  #isBusy = false
  #hasCommands = false
  /** Digests for which the machine waits. */
  #holds = 0
  /** Whether the last digest has met a class. */
  #hasClasses = true
  /** The sums of a table have missed a change in place. */
  #readsRows = false
  #isLaterDue = false
  /** Of the last two digests. A pause of the process must not delay the next one. */
  #costs: readonly Millis[] = [0]
  #restsUntil: Millis = -Infinity
  #rowsRestUntil: Millis = -Infinity
  #archiveRestsUntil: Millis = -Infinity

  constructor(
    private readonly application: Source,
    private readonly held: HeldStates,
    private readonly scheduler: SchedulerLike,
    /** The pause after a slice. V8 ends a process with a tight heap that makes garbage without one. */
    private readonly rest?: (took: Millis) => Millis,
  ) {}

  /** Subscribe before the machine gets entries. */
  events(): Observable<Event> {
    const later$ = this.#later$.pipe(
      switchMap((delay) => timer(delay, this.scheduler)),
      tap(() => (this.#isLaterDue = false)),
    )
    return merge(this.#due$, later$).pipe(
      filter(() => this.#isFree()),
      mergeMap(() => this.#run()),
    )
  }

  /** Call it with each state of the protocol, and after each batch. */
  update(state: State): void {
    this.#state = state
    if (state.snapshots.restoring !== undefined) {
      ;[this.#begunAt, this.#readsRows] = [0, false]
      this.#replaced$.next()
    } else if (state.fingerprints.wanted.includes(this.application.view.index)) this.#due$.next()
  }

  /** No leader asks a lone server. Its bookmark needs a digest, if possible before a caller has the result. */
  beforeResults(batches: readonly AppliedBatch[] = []): void {
    const { role, catchUp } = this.#state!
    if (role.type !== 'leader' || role.progress.length > 1 || catchUp !== 'done') return
    this.#hasCommands ||=
      batches.some(({ results }) => results.length > 0) || hasCommands(this.#state!)
    if (!this.#hasCommands) return
    const rest = this.#restsUntil - this.scheduler.now()
    if (rest <= 0 && Math.min(...this.#costs) <= COST_AT_ONCE) this.#due$.next()
    else if (!this.#isLaterDue) {
      this.#isLaterDue = true
      this.#later$.next(Math.max(0, Math.ceil(rest)))
    }
  }

  /** How many of the next entries the machine may apply now. */
  admit(count: number): number {
    if (this.#holds > 0) return 0
    const { index } = this.application.view
    const next = this.#state!.fingerprints.wanted.find((wanted) => wanted > index)
    return next === undefined ? count : Math.min(count, next - index)
  }

  /** Hashes the state that the machine has at the subscription. If that can change in place, the machine waits. */
  take(depth?: Depth, reading = new Reading(), spend?: (ms: Millis) => void): Observable<Digest> {
    return defer(() => {
      const { application } = this
      const { index, state } = application.view
      const { size, sum } = application.facts.timers
      // `verify` would stop the machine for long, and asynchronous pieces for ever. Both trust the state not to change.
      let trusts = depth?.isThorough === true
      let isHolding = !trusts && !reading.readsRows && (this.#hasClasses || !this.#isFrozen())
      const release = (): void => void (isHolding && ((isHolding = false), this.#holds--))
      if (isHolding) this.#holds++
      const begin = () => {
        if (application.dropped) throw application.dropped
        return manifestOf(application.current, state, reading, depth)
      }
      const afterSlice = (ms: Millis, isWaiting: boolean): void => {
        spend?.(ms)
        if ((trusts ||= isWaiting)) release()
      }
      const manifest$ = inSlices(begin, this.scheduler, afterSlice, this.rest).pipe(
        tap(() => depth?.isThorough || (this.#hasClasses = reading.hasClasses)),
        filter(
          () => trusts || isHolding || !reading.hasClasses || application.view.index === index,
        ),
        map((manifest) => withTimers(manifest, { size, sum })),
        catchError(() => EMPTY),
        this.held.during(),
        takeUntil(this.#replaced$),
      )
      return manifest$.pipe(
        defaultIfEmpty(undefined),
        map((manifest) => ({ index, manifest })),
        tap({ next: release, finalize: release }),
      )
    })
  }

  /** An archive asks each second. While commands flow, a large state answers only as often as its cost allows. */
  forArchive(): Observable<Digest> {
    const { application, scheduler } = this
    let took = 0
    const digest$ = this.take({ isSynchronous: true }, undefined, (ms) => (took += ms)).pipe(
      tap(() => {
        if (application.dropped) throw application.dropped
        this.#archiveRestsUntil =
          took > COST_FOR_ARCHIVE ? scheduler.now() + REST * took : -Infinity
      }),
    )
    if (scheduler.now() >= this.#archiveRestsUntil) return digest$
    const { index } = application.view
    return timer(QUIET_MS, scheduler).pipe(
      switchMap(() =>
        application.view.index === index ? digest$ : of({ index, manifest: undefined }),
      ),
    )
  }

  #isFrozen(): boolean {
    return allows(this.application.facts.seal, 'frozenStates')
  }

  #isFree(): boolean {
    const { view, dropped, isWitness } = this.application
    const isRestoring = dropped !== undefined || this.#state!.snapshots.restoring !== undefined
    return !this.#isBusy && view.index !== this.#begunAt && !isRestoring && !isWitness
  }

  #run(): Observable<Event> {
    const { scheduler } = this
    const reading = new Reading(this.#readsRows)
    let took = 0
    ;[this.#begunAt, this.#isBusy] = [this.application.view.index, true]
    return this.take(undefined, reading, (ms) => (took += ms)).pipe(
      tap(() => {
        this.#isBusy = false
        this.#costs = [this.#costs.at(-1)!, Math.max(took, leastCost(reading))]
        const rested = Math.max(this.#restsUntil, scheduler.now() - SAVED_REST)
        this.#restsUntil = rested + REST * (this.#costs[1]! + COST_OF_USE)
      }),
      filter(({ index }) => index === this.#begunAt),
      map((taken) => this.#eventOf(taken)),
      concatWith(
        defer(() => {
          if (this.application.view.index !== this.#begunAt) this.beforeResults()
          return reading.hasLooseRows && !this.#readsRows ? this.#checkRows() : EMPTY
        }),
      ),
    )
  }

  #eventOf(taken: Digest): Event {
    const rest = REST * (Math.min(...this.#costs) || this.#costs[1]!)
    return { type: 'digested', at: this.scheduler.now(), ...taken, rest }
  }

  /** Gives another digest if a date or bytes in a row have changed in place, which the sums of its table cannot know. */
  #checkRows(): Observable<Event> {
    if (this.scheduler.now() < this.#rowsRestUntil || !this.#isFrozen()) return EMPTY
    this.#rowsRestUntil = Infinity
    const reading = new Reading(true)
    let took = 0
    const spend = (ms: Millis): void => void (took += ms)
    const both = [this.take(undefined, undefined, spend), this.take(undefined, reading, spend)]
    return forkJoin(both).pipe(
      finalize(() => {
        const rest = REST_OF_ROWS * Math.max(took, leastCost(reading))
        this.#rowsRestUntil = this.scheduler.now() + rest
      }),
      filter((all) => all.every(({ manifest }) => manifest) && new Set(all.map(exactsOf)).size > 1),
      tap(() => (this.#readsRows = true)),
      map(([, ofRows]) => this.#eventOf(ofRows!)),
    )
  }
}

const exactsOf = ({ manifest }: Digest): string =>
  manifest!.parts.flatMap(({ fields }) => fields.map(({ exact }) => exact)).join()
