import {
  catchError,
  concat,
  connect,
  defer,
  distinctUntilChanged,
  EMPTY,
  first,
  ignoreElements,
  of,
  repeat,
  ReplaySubject,
  switchMap,
  take,
  tap,
  timer,
  type Observable,
} from 'rxjs'
import { boundaryOf } from '../lib/boundary/boundary.ts'
import { guarded, timingOf } from '../lib/boundary/operatorRows.ts'
import { wholeOf, type AnyPart } from '../lib/boundary/part.ts'
import { threadOf } from '../lib/boundary/thread.ts'
import { ConfigError, isRaftError, messageOf } from '../lib/protocol/errors.ts'
import type { Millis } from '../lib/protocol/types.ts'
import type { Call, Checked, HasCalls, ResultFor } from '../lib/types/calls.ts'
import type { RaftNode } from '../lib/types/node.ts'
import type { InputOperator } from './inOrder.ts'
import { propose } from './propose.ts'
import { whileLeader } from './whileLeader.ts'

/** Milliseconds since 1970, or nothing if nothing will be due. */
type DueTime = number | null | undefined

type Node = RaftNode<unknown, unknown>

/** The pause after a command. It doubles while the time stays the same. */
const MIN_PAUSE_MS = 10
const MAX_PAUSE_MS = 1_000

/** A timer does not notice a corrected clock, so a wait reads the clock this often. */
const CLOCK_POLL_MS = 1_000

/**
 * Proposes `command` when the latest time of the source has come, and emits each result. Subscribe on every server:
 * only the leader subscribes to the source, which is usually a `select` or a `liveQuery`.
 *
 * ```
 * source                           4------u---|     4 is a time, and u is undefined
 * proposeWhenDue(node, command)    ------r----|     after a commit
 * ```
 *
 * The command is repeated until the source emits a later time or none, so let its handler find what is due at `now`.
 * Commands are 10 ms apart, and up to a second while the time stays the same. A command that fails, and a time that is
 * no number, log `due-work-failed`. Completes when the node stops, and errors with the node and with the source.
 */
export function proposeWhenDue<C extends Call, const G extends C['input']>(
  node: HasCalls<C, Call> & Partial<Record<'connection$', never>>,
  command: Checked<G, C['input']>,
): InputOperator<DueTime, ResultFor<C, G>>
/** The same for a plain machine. */
export function proposeWhenDue<C, R>(
  node: AnyPart & Pick<RaftNode<C, R>, 'apply'> & { readonly '~calls'?: never },
  command: NoInfer<C>,
): InputOperator<DueTime, R>
export function proposeWhenDue(
  target: object,
  ...rest: [command: unknown]
): InputOperator<DueTime, unknown> {
  const node = wholeOf(target) as Node
  if ('connection$' in (node as object))
    throw new ConfigError(
      'the node of proposeWhenDue',
      'a client',
      'a node, because it runs on the leader',
    )
  const warn = (problem: string): Observable<never> => {
    node.tools.report('due-work-failed', `proposeWhenDue ${problem}`)
    return EMPTY
  }
  // An error would end the process of each leader in turn, because all have the same state.
  const onError = (error: unknown): Observable<never> =>
    isRaftError(error) && error.retryable
      ? EMPTY
      : warn(`repeats its command, which has failed: ${messageOf(error)}`)
  const attempt$ = of(rest[0]).pipe(propose(target as Node), catchError(onError))
  const until = (time: DueTime): Observable<number> => {
    if (time === undefined || time === null) return EMPTY
    if (typeof time === 'number' && !Number.isNaN(time)) return clockReaches(node, time)
    const given = typeof time === 'number' ? 'NaN' : `of the type ${typeof time}`
    return warn(`ignores a time that is ${given}: give milliseconds since 1970, or undefined`)
  }
  return (times) => {
    const work$ = defer(() => times).pipe(
      distinctUntilChanged(),
      connect((time$) => attempts(node, time$, until, attempt$), {
        connector: () => new ReplaySubject(1),
      }),
    )
    return guarded(
      'proposeWhenDue',
      [node, ...rest],
      defer(() => whileLeader(node, () => work$)),
    )
  }
}

/** Makes one attempt at a time. `time$` replays its latest value. */
function attempts<R>(
  node: Node,
  time$: Observable<DueTime>,
  until: (time: DueTime) => Observable<number>,
  attempt$: Observable<R>,
): Observable<R> {
  const { scheduler } = timingOf(node, 'propose')
  let last = { time: NaN, pause: 0, endedAt: -Infinity }
  let hasSourceEnded = false
  let succeeded: DueTime
  let isOver = false
  const pauseBefore = (time: DueTime): Observable<never> => {
    const left = last.endedAt + (time === last.time ? last.pause : MIN_PAUSE_MS) - scheduler.now()
    return left > 0 ? timer(left, scheduler).pipe(ignoreElements()) : EMPTY
  }
  const onAttempted = (time: number): void => {
    const pause = time === last.time ? Math.min(2 * last.pause, MAX_PAUSE_MS) : MIN_PAUSE_MS
    last = { time, pause, endedAt: scheduler.now() }
  }
  return time$.pipe(
    tap({ complete: () => (hasSourceEnded = true) }),
    switchMap((time) =>
      // A source that has ended cannot say that its last time is done.
      concat(
        pauseBefore(time),
        defer(() => (hasSourceEnded && time === succeeded ? EMPTY : until(time))),
      ),
    ),
    tap({ complete: () => (isOver = true) }),
    take(1),
    switchMap((time) =>
      attempt$.pipe(tap({ next: () => (succeeded = time), complete: () => onAttempted(time) })),
    ),
    repeat({ delay: () => (isOver ? EMPTY : of(true)) }),
  )
}

/** Emits `time` once a command of this leader would get that `now`, or a later one. */
export function clockReaches(node: Pick<Node, 'tools'>, time: Millis): Observable<number> {
  const { scheduler } = timingOf(node, 'propose')
  const { now = () => scheduler.now() } = boundaryOf(node)?.timing ?? {}
  const left = (): Millis => Math.ceil(time) - now()
  return (
    threadOf(node)?.stream('clockReaches', time) ??
    of(time).pipe(
      repeat({ delay: () => timer(Math.min(left(), CLOCK_POLL_MS), scheduler) }),
      first(() => left() <= 0),
    )
  )
}
