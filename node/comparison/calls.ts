import {
  concatWith,
  defer,
  first,
  ignoreElements,
  map,
  merge,
  NEVER,
  catchError,
  interval,
  startWith,
  tap,
  throwError,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { ConfigError, Stopped } from '../../lib/protocol/errors.ts'
import type { ComparisonEvent } from '../../lib/protocol/events.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Millis } from '../../lib/protocol/types.ts'

/** The parts of a node that `verify`, `repair` and `upgrade` need. */
export interface CallContext {
  readonly state: State
  readonly state$: Observable<State>
  /** Returns an error if the node does not run. */
  request(event: ComparisonEvent): Error | undefined
}

/** A call asks the other servers this often. */
const POLL_MS = 100

/** The states of a node. Errors with `Stopped` when it ends. */
export const statesOf = ({ state$ }: CallContext): Observable<State> =>
  state$.pipe(
    catchError((cause: unknown) => throwError(() => new Stopped('unknown', { cause }))),
    concatWith(throwError(() => new Stopped('unknown'))),
  )

export function requestOrThrow(node: CallContext, event: ComparisonEvent): void {
  const refusal = node.request(event)
  if (refusal !== undefined) throw refusal
}

/** Asks at once, and then again and again, because a request may get lost. */
export const repeating = (
  ask: () => void,
  scheduler: SchedulerLike,
  pause = POLL_MS,
): Observable<never> => interval(pause, scheduler).pipe(startWith(0), tap(ask), ignoreElements())

/** Repeats a request, and emits once it has had its effect. */
export const askUntil = (
  node: CallContext,
  event: ComparisonEvent,
  isDone: () => boolean,
  scheduler: SchedulerLike,
  pause?: Millis,
): Observable<void> =>
  merge(
    statesOf(node),
    repeating(() => requestOrThrow(node, event), scheduler, pause),
  ).pipe(
    first(isDone),
    map(() => undefined),
  )

/** The states of a node that keeps asking all servers, and its leader for a barrier while there is a `ticket`. */
export const polling = (
  node: CallContext,
  scheduler: SchedulerLike,
  ticket?: () => number | undefined,
): Observable<State> =>
  merge(
    statesOf(node),
    repeating(() => requestOrThrow(node, { type: 'reportsWanted', ticket: ticket?.() }), scheduler),
  )

/** A timer of the runtime fires at once if it is longer. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

/** Emits when the time is over. */
export const deadline = (timeout: Millis, scheduler: SchedulerLike): Observable<unknown> =>
  defer(() => {
    if (!(timeout >= 0)) throw new ConfigError('timeout', timeout, 'milliseconds, 0 or more')
    return timeout > LONGEST_TIMER_MS ? NEVER : timer(timeout, scheduler)
  })
