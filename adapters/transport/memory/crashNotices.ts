import {
  combineLatest,
  distinctUntilChanged,
  groupBy,
  map,
  mergeMap,
  skipWhile,
  type Observable,
} from 'rxjs'
import type { Notice } from '../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'

/** Whether messages pass from one server to another. */
export type Reachability = (from: NodeId, to: NodeId) => boolean

/** Tells the server `id` which peers have left the network, and which are back. A partition hides both. */
export const crashNotices = (
  id: NodeId,
  isUp$: Observable<ReadonlyMap<NodeId, boolean>>,
  isOpen$: Observable<Reachability>,
): Observable<Notice> =>
  combineLatest([isUp$, isOpen$]).pipe(
    mergeMap(([isUp, isOpen]) =>
      [...isUp].filter(([peer]) => peer !== id && isOpen(id, peer) && isOpen(peer, id)),
    ),
    groupBy(([peer]) => peer, { element: ([, isUp]) => isUp }),
    mergeMap((peer$) =>
      peer$.pipe(
        skipWhile((isUp) => isUp),
        distinctUntilChanged(),
        map((isUp) => noticeOf(peer$.key, isUp)),
      ),
    ),
  )

const noticeOf = (peer: NodeId, isUp: boolean): Notice => ({
  type: 'notice',
  source: 'transport',
  code: isUp ? 'peer-connected' : 'peer-down',
  message: isUp ? `connected with ${peer}` : `${peer} is down`,
  peer,
})
