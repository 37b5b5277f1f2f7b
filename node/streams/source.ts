import {
  endWith,
  filter,
  ignoreElements,
  NEVER,
  take,
  takeUntil,
  timer,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { NoState } from '../../lib/protocol/errors.ts'
import { isStateless } from '../../lib/protocol/additions/cluster/witnesses.ts'
import { leaderOf, type State } from '../../lib/protocol/state.ts'
import type { Index, Millis } from '../../lib/protocol/types.ts'
import type { Codec } from '../../lib/codec.ts'
import type { Dispatcher } from '../calls/dispatcher.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { Reporting } from '../notices/notices.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'
import type { Handlers } from '../stop/work.ts'
import type { Hiding } from '../../lib/support/hiddenParts.ts'
import type { OpenViews } from './openViews.ts'
import type { Sequence } from './sequence.ts'
import { isCaughtUp } from '../../lib/protocol/additions/health/readiness.ts'

/** A consumer's place among the watched attempts of its server. */
interface QueuedAttempt {
  readonly hasDeaths: boolean
  /** Until when it may hold up later ones. */
  readonly until: Millis
}

/** The parts of a node that its streams read. */
export interface Source<C = unknown> {
  readonly dispatcher: Pick<
    Dispatcher<C, unknown>,
    | 'state'
    | 'failure'
    | 'isStopped'
    | 'state$'
    | 'notableState$'
    | 'proposing$'
    | 'request'
    | 'inContext'
    | 'appliedIndex'
    | 'heldResults'
  > & {
    readonly proposals: Pick<Dispatcher<C, unknown>['proposals'], 'note'>
    readonly quorumReads: Pick<Dispatcher<C, unknown>['quorumReads'], 'submit'>
  }
  readonly handlers: Handlers
  readonly views: OpenViews
  /** The last error of each consumer that has lacked commits here. */
  readonly shortfalls: Map<string, { readonly position: Index; readonly after: Index }>
  /** The consumers that make a watched attempt here, or wait to, in the order in which they came. */
  readonly attemptQueue: Map<string, QueuedAttempt>
  readonly driver: MachineDriver<unknown, unknown>
  readonly settings: EngineSettings &
    Reporting & {
      readonly codec: Codec<C>
      readonly machine: { readonly version?: number } & Hiding
    }
}

/** Whether the application may see the state and the commits of this server. */
export const isReadable = (state: State): boolean => isCaughtUp(state) && !isStateless(state)

/** Whether the entry at `index` can be read without a wait. */
export const canRead = (dispatcher: Source['dispatcher'], index: Index): boolean =>
  dispatcher.failure === undefined &&
  isReadable(dispatcher.state) &&
  dispatcher.state.appliedIndex >= index

/** Whether a repair has replaced the state that this server had at `index`. */
export const isRepairedAfter = (
  { dispatcher }: Pick<Source, 'dispatcher'>,
  index: Index,
): boolean => dispatcher.state.comparison.repairedAt > index

/** Completes when the node stops, and errors when it fails. */
export const whileRunning = <T>({
  dispatcher,
}: Pick<Source, 'dispatcher'>): MonoTypeOperatorFunction<T> =>
  takeUntil(dispatcher.notableState$.pipe(ignoreElements(), endWith(undefined)))

/** A reader pauses after this time, so that heartbeats and messages get their turn. */
export const MAX_BUSY_MS = 4

/** Makes one reader wait: for the node, and for the event loop. */
export class Pace {
  readonly #dispatcher: Source['dispatcher']
  readonly #scheduler: SchedulerLike
  #busySince: Millis

  constructor({
    dispatcher,
    settings,
  }: Pick<Source, 'dispatcher'> & { readonly settings: EngineSettings }) {
    this.#dispatcher = dispatcher
    this.#scheduler = settings.scheduler
    this.#busySince = settings.scheduler.now()
  }

  get isPauseDue(): boolean {
    // The last read of a node that ends would not outlast a pause.
    return this.#scheduler.now() - this.#busySince >= MAX_BUSY_MS && !this.#dispatcher.isStopped
  }

  /** The event loop has had a turn. */
  restart(): void {
    this.#busySince = this.#scheduler.now()
  }

  *pause(ms: Millis = 0, until$: Observable<unknown> = NEVER): Sequence {
    yield timer(ms, this.#scheduler).pipe(takeUntil(until$))
    this.#busySince = this.#scheduler.now()
  }

  *until(holds: (state: State) => boolean): Sequence {
    if (holds(this.#dispatcher.state) && this.isPauseDue) yield* this.pause()
    if (holds(this.#dispatcher.state)) return
    yield this.#dispatcher.state$.pipe(filter(holds), take(1))
    this.#busySince = this.#scheduler.now()
  }

  /** Waits until the entry at `index` can be read. Throws `NoState` at a witness. */
  *untilApplied(index: Index): Sequence {
    yield* this.until(
      (state) => isStateless(state) || (isReadable(state) && state.appliedIndex >= index),
    )
    if (isStateless(this.#dispatcher.state)) throw new NoState(leaderOf(this.#dispatcher.state))
  }
}
