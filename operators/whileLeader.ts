import {
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  filter,
  map,
  of,
  switchMap,
  take,
  takeUntil,
  type Observable,
  type ObservableInput,
  type OperatorFunction,
} from 'rxjs'
import { boundaryOf } from '../lib/boundary/boundary.ts'
import { guarded } from '../lib/boundary/operatorRows.ts'
import { wholeOf, type AnyPart } from '../lib/boundary/part.ts'
import { codeOf } from '../lib/protocol/errors/raftError.ts'
import type { RaftNode, RoleStatus } from '../lib/types/node.ts'
import type { Term } from '../lib/protocol/types.ts'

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
 * unsubscribed. A stop unsubscribes from the work before it refuses calls. Completes when the node has stopped, and
 * errors with the node and with `work`.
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
 * Completes with the roles. Errors if the roles or the work do; `retry()` begins again.
 */
export function whileLeader<T>(work: Work<T>): OperatorFunction<RoleStatus, T>
export function whileLeader<T>(
  ...args: [Node | AnyPart, Work<T>] | [Work<T>]
): Observable<T> | OperatorFunction<RoleStatus, T> {
  const [target, ...rest] = args
  if (typeof target === 'function')
    return (role$) =>
      // Released marbles show this work during a stop, so only a refusal ends it.
      role$.pipe(duringTerms((term) => defer(() => target(term)).pipe(exceptRefusal(role$))))
  const node = wholeOf<Node>(target)
  const once = (term: Term) =>
    logApplied(node).pipe(
      switchMap(() => rest[0]!(term)),
      exceptRefusal(node),
      takeUntil(boundaryOf(node)?.timing.refusing$ ?? EMPTY),
    )
  return guarded('whileLeader', [node, ...rest], node.role$.pipe(duringTerms(once)))
}

/** A node that leaves transfers its leadership first, so a stop can refuse a call with either error. */
const exceptRefusal = <T>(owner: object) =>
  catchError<T, Observable<never>>((error: unknown) => {
    const isRefusal = codeOf(error) === 'stopped' || codeOf(error) === 'not-leader'
    if (isRefusal && boundaryOf(owner)?.timing.isStopping?.()) return EMPTY
    throw error
  })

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

function duringTerms<T>(work: Work<T>): OperatorFunction<RoleStatus, T> {
  return (roles) =>
    roles.pipe(
      map(({ role, term }) => (role === 'leader' ? term : undefined)),
      // Without this, `switchMap` would let the work finish after the last role.
      endWith(undefined),
      distinctUntilChanged(),
      switchMap((term) => (term === undefined ? EMPTY : work(term))),
    )
}
