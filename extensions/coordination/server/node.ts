import { catchError, concatMap, EMPTY, Observable } from 'rxjs'
import type { RaftNode } from 'rxraft'
import { checkMachine } from '../checkMachine.ts'
import { PART, type Command, type QueryResult, type Result } from '../protocol.ts'

/** A node whose machine has the part `coordination`. */
export type CoordinationNode = Pick<
  RaftNode<unknown, unknown, unknown, unknown>,
  'id' | 'scheduler' | 'submit' | 'query' | 'commits$' | 'restored$' | 'leader$' | 'tools'
> &
  Partial<Pick<RaftNode<unknown, unknown>, 'status$' | 'members$' | 'trace$' | 'seal' | 'onStop'>>

/** Like `node.apply`, but without a promise, which would not settle in virtual time. */
export const submitTo = (
  node: Pick<CoordinationNode, 'submit'>,
  command: Command,
): Observable<Result> =>
  new Observable((subscriber) =>
    node.submit(
      [PART, command],
      {
        applied(result) {
          subscriber.next(result as Result)
          subscriber.complete()
        },
        get closed() {
          return subscriber.closed
        },
        failed: (error) => subscriber.error(error),
      },
      { ordered: true, forward: true },
    ),
  )

/** The caller of `coordinate` learns of a failure of the node in another way. */
export const ignoreError = <T>(source: Observable<T> = EMPTY): Observable<T> =>
  source.pipe(catchError(() => EMPTY))

/** Asks this server's own state, once it has caught up after its start. */
export const readLocal = <
  T extends 'clock' | 'origins' | 'surplus' | 'hasSchedules' | 'hasCronJobs',
>(
  node: CoordinationNode,
  type: T,
) =>
  ignoreError(
    checkMachine(node).pipe(
      concatMap(() => node.query([PART, { type }], { consistency: 'stale', timeout: Infinity })),
    ),
  ) as Observable<QueryResult<T>>
