import {
  catchError,
  defer,
  first,
  ignoreElements,
  Observable,
  repeat,
  share,
  switchMap,
  take,
  throwError,
  timer,
  type MonoTypeOperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import { boundaryOf } from '../../../lib/boundary/boundary.ts'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import { FOR_CLIENT } from '../../../lib/support/clientMemory.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import type { CheckedStream } from './checkedStream.ts'

/** Milliseconds in which a server must confirm that it is up to date, and between two confirmations. */
export const CONFIRM_MS = 3_000

/**
 * Creates the live queries of a listener. Each begins with a linearizable read, so no server can have given a newer
 * answer before. Unlike an index from the client, that also works after a restore. They error, so that the client
 * goes elsewhere, when this server lags or is cut off. They complete when it stops.
 */
export function liveAnswers<C, R, Q, A>(
  node: RaftNode<C, R, Q, A>,
  scheduler: SchedulerLike,
): (query: CheckedStream) => Observable<A> {
  const confirmed$ = defer(() => innerOf(node, 'readIndex')({ timeout: CONFIRM_MS }))
  const behind$ = timer(CONFIRM_MS, scheduler).pipe(
    switchMap(() => confirmed$),
    repeat(),
    ignoreElements(),
    share(),
  )
  const hideFailure = hideFailureOf<A>(node)
  // One subscriber takes all three sources, because `switchMap` and `takeUntil` would keep four more for each live query.
  const follow = (query: CheckedStream) =>
    new Observable<A>((subscriber) => {
      const answers$ = defer(() =>
        innerOf(node, 'liveQuery')(query.value as Q, FOR_CLIENT as never),
      )
      const begin = () => answers$.subscribe(subscriber)
      behind$.subscribe(subscriber)
      return confirmed$.pipe(first()).subscribe({
        next: begin,
        error: (error: unknown) => subscriber.error(error),
      })
    })
  return (query) => follow(query).pipe(hideFailure)
}

/** The latest answer to a live query that this server has answered before. It needs no quorum, which may have stopped. */
export const lastAnswer = <C, R, Q, A>(
  node: RaftNode<C, R, Q, A>,
  query: CheckedStream,
): Observable<A> => innerOf(node, 'liveQuery')(query.value as Q).pipe(take(1), hideFailureOf(node))

/** The failure of a node is not the error of the query, and may quote the data of others. */
const hideFailureOf = <A>(node: object): MonoTypeOperatorFunction<A> =>
  catchError((error: unknown) => throwError(() => boundaryOf(node)?.refusal({}) ?? error))
