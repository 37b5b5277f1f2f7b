import type { Observable } from 'rxjs'
import type { RaftNode } from '../lib/types/node.ts'

/** A node, or an object like it. Older ones have `room$` in place of `drain$`. */
export type DrainSource =
  Pick<RaftNode<never, never>, 'drain$'> | Pick<RaftNode<never, never>, 'room$'>

export const drainOf = (node: DrainSource): Observable<void> =>
  'drain$' in node ? node.drain$ : node.room$
