import { Observable } from 'rxjs'
import type { RaftNode } from 'rxraft'
import { PART, type Command, type Result } from '../protocol.ts'

/** A node whose machine has the part `coordination`. */
export type CoordinationNode = Pick<
  RaftNode<unknown, unknown, unknown, unknown>,
  'id' | 'scheduler' | 'submit' | 'query' | 'commits$' | 'restored$' | 'leader$'
>

/** Like `node.apply`, but without a promise, which would not settle in virtual time. */
export const submitTo = (node: CoordinationNode, command: Command): Observable<Result> =>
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
