import {
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  filter,
  map,
  of,
  pipe,
  retry,
  switchMap,
  take,
  takeUntil,
  tap,
  type MonoTypeOperatorFunction,
  type Observable,
  type ObservableInput,
  type OperatorFunction,
} from 'rxjs'
import { boundaryOf } from '../lib/boundary/boundary.ts'
import { guarded } from '../lib/boundary/operatorRows.ts'
import type { AnyPart } from '../lib/boundary/part.ts'
import { originOf, type RoleOrigin } from '../lib/boundary/roleOrigin.ts'
import { isRaftError } from '../lib/protocol/errors/raftError.ts'
import type { RaftNode, RoleStatus } from '../lib/types/node.ts'
import type { Term } from '../lib/protocol/types.ts'
import { nodeFor } from './serverOnly.ts'

type Work<T> = (term: Term) => ObservableInput<T>

type Node = Pick<RaftNode<never, unknown>, 'role$' | 'status$' | 'tools'>

/**
 * Runs `work` while this server leads, for a service that must run once in the cluster. It begins once this server has
 * applied every command that earlier leaders have acknowledged.
 *
 * ```ts
 * whileLeader(node, (term) => interval(1000)).subscribe()
 * ```
 *
 * `work` gets the term as a fencing token, because another leader may begin its work a moment before this one is
 * unsubscribed. A stop unsubscribes from the work before it refuses calls. A call that fails because the leadership
 * ends only ends the work, which begins again in the same term if a transfer fails. Completes when the node has stopped,
 * and errors with the node and with other errors of `work`.
 */
export function whileLeader<T>(node: Node | AnyPart, work: Work<T>): Observable<T>
/**
 * Runs `work` from each election of this server until it steps down. **The state may still lack the commands of the last
 * leader.** If `work` reads the state, use `whileLeader(node, work)`.
 *
 * `work` gets the term as a fencing token. It only grows, so the systems that `work` writes to can refuse an older one.
 * They must: another leader may begin its work a moment before this one is unsubscribed.
 * To act on each commit, use `node.consume`: work that this operator ends is not continued by the next leader.
 *
 * ```
 * role$                 f---l--------f---l----|
 * work                      -a--b--c     -a--b--c
 * whileLeader(work)     -----a--b--c------a--b|
 * ```
 *
 * A stop unsubscribes from the work before it refuses calls. Completes with the roles. Errors if the roles or the work do, but not because the leadership ends; `retry()` begins again.
 */
export function whileLeader<T>(work: Work<T>): OperatorFunction<RoleStatus, T>
export function whileLeader<T>(
  ...args: [Node | AnyPart, Work<T>] | [Work<T>]
): Observable<T> | OperatorFunction<RoleStatus, T> {
  const [target, ...rest] = args
  if (typeof target === 'function')
    return duringTerms((term, origin) => begin(target, term, origin).pipe(untilOver(origin, term)))
  const node = nodeFor<Node>('whileLeader', target, 'it runs on the leader')
  const timing = boundaryOf(node)?.timing
  const once = (term: Term) =>
    logApplied(node).pipe(
      switchMap(() => begin(rest[0]!, term, timing)),
      untilOver(timing, term),
    )
  return guarded('whileLeader', [node, ...rest], node.role$.pipe(duringTerms(once)))
}

/** A role can wait for an application that hangs, and be over when that wakes. */
const begin = <T>(work: Work<T>, term: Term, origin: RoleOrigin | undefined): Observable<T> =>
  origin?.upToDate$?.pipe(switchMap(() => work(term))) ?? defer(() => work(term))

/** A stop unsubscribes from the work before it refuses calls. */
const untilOver = <T>(origin: RoleOrigin | undefined, term: Term): MonoTypeOperatorFunction<T> =>
  pipe(untilRefused<T>(origin, term), takeUntil(origin?.refusing$ ?? EMPTY))

/** The errors with which a call can fail because its node no longer leads. */
const LOSSES = ['stopped', 'not-leader', 'superseded', 'overtaken', 'unanswered']

const mayBeLoss = (error: unknown): boolean =>
  isRaftError(error) &&
  (LOSSES.includes(error.code) || ('reason' in error && error.reason === 'notLeader'))

/**
 * Ends the work without its error if the leadership ends, and begins it again if a transfer fails. An error can come
 * before the role that explains it, and from any node, so only the node of the role can tell.
 */
function untilRefused<T>(origin: RoleOrigin | undefined, term: Term): MonoTypeOperatorFunction<T> {
  let known = 0
  return retry({
    delay: (error: unknown) => {
      if (origin?.refusalsIn === undefined || !mayBeLoss(error)) throw error
      if (origin.isStopping?.()) return EMPTY
      return origin.refusalsIn(term, known).pipe(
        tap((refusals) => {
          if (refusals === known) throw error
          known = refusals
        }),
      )
    },
  })
}

/** The tools of a handle of `rxraft/thread` have no steps, so they ask the thread. */
interface InThread {
  readonly logApplied$?: Observable<unknown>
}

/** Emits once the present log is applied. A leader's log has every committed entry (§5.4.1). */
export const logApplied = ({ status$, tools }: Node): Observable<unknown> =>
  (tools as InThread | undefined)?.logApplied$ ??
  status$.pipe(
    take(1),
    switchMap(({ appliedIndex, lastIndex }) =>
      appliedIndex >= lastIndex
        ? of(undefined)
        : // Steps come after states, so live views and `commits$` have those entries before the work begins.
          tools.steps$.pipe(filter(({ state }) => state.appliedIndex >= lastIndex)),
    ),
    take(1),
  )

function duringTerms<T>(
  work: (term: Term, origin: RoleOrigin | undefined) => Observable<T>,
): OperatorFunction<RoleStatus, T> {
  return (roles) =>
    roles.pipe(
      map((it) => (it.role === 'leader' ? { term: it.term, origin: originOf(it) } : undefined)),
      // Without this, `switchMap` would let the work finish after the last role.
      endWith(undefined),
      distinctUntilChanged((a, b) => a?.term === b?.term),
      switchMap((led) => (led === undefined ? EMPTY : work(led.term, led.origin))),
    )
}
