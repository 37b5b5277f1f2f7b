import type { AppliedBatch, Commit } from 'rxraft'
import { serveCoordination } from 'rxraft/coordination'
import { filter, merge, switchMap, take, type Observable, type Subscription } from 'rxjs'
import { isForCoordination } from '../store/coordination.ts'
import type { StoreNode } from '../store/types.ts'

/** Call it before the node connects. Coordination follows the commits only once it is used. */
export const coordinateFromFirstUse = (node: StoreNode): Subscription =>
  firstUse(node).subscribe({ next: () => void serveCoordination(node), error: () => undefined })

/** Emits once the state contains coordination, from a command or from a snapshot. */
function firstUse(node: StoreNode): Observable<unknown> {
  const applied$ = node.trace$.pipe(
    filter((trace) => trace.type === 'step' && trace.step.applied.some(hasCoordination)),
  )
  const restored$ = node.restored$.pipe(
    switchMap(() => node.query({ type: 'clock' }, { consistency: 'stale', timeout: Infinity })),
    filter((clock) => clock.hasCoordination === true),
  )
  return merge(applied$, restored$).pipe(take(1))
}

const hasCoordination = ({ results }: AppliedBatch): boolean =>
  (results as readonly Commit<unknown>[]).some(({ command }) => isForCoordination(command))
