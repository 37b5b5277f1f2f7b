import {
  catchError,
  exhaustMap,
  filter,
  first,
  interval,
  of,
  race,
  switchMap,
  timeInterval,
  timer,
  type BehaviorSubject,
  type Observable,
} from 'rxjs'
import type { LimitUsage } from '../../extensions/admin/limitUsage.ts'
import type { StoreNode } from '../store/types.ts'
import type { Usage } from './usage.ts'

type Node = Pick<StoreNode, 'snapshot' | 'query' | 'scheduler'>

/** From this share of a limit on, a server compacts its log early. */
const NEARLY_FULL = 0.9

/** Milliseconds of the shortest rest. */
const MIN_REST = 500

/** Deletes of this share of a limit are worth a snapshot. */
const WORTHWHILE = 0.005

/**
 * Takes snapshots near a limit, because only they free the log and the disk space of deleted keys.
 * Rests four times as long as each took, unless the next one could end a refusal.
 */
export const compactNearLimit = (
  node: Node,
  usage$: BehaviorSubject<LimitUsage>,
): Observable<unknown> =>
  usage$.pipe(
    filter(({ memory, disk }) => isNearlyFull(memory) || isNearlyFull(disk)),
    exhaustMap((usage) => {
      const { scheduler } = node
      const before = sizeOf(node)
      const wouldHelp = (): boolean => {
        const limit = reached(usage$.value)?.limit
        if (limit === undefined) return false
        // A server that has just become full may only be full of its log.
        return reached(usage) === undefined || sizeOf(node) <= before - WORTHWHILE * limit
      }
      return node.snapshot().pipe(
        catchError(() => of(0)),
        timeInterval(scheduler),
        switchMap(({ interval: took }) =>
          race(
            timer(Math.max(MIN_REST, 4 * took), scheduler),
            interval(MIN_REST, scheduler).pipe(first(wouldHelp)),
          ),
        ),
      )
    }),
  )

const isNearlyFull = (usage: Usage | null): boolean =>
  usage !== null && usage.used >= NEARLY_FULL * usage.limit

const reached = ({ memory, disk }: LimitUsage): Usage | undefined =>
  disk?.isFull ? disk : memory.isFull ? memory : undefined

/** `NaN` while the server catches up after its start. Afterwards, it answers a stale query at once. */
function sizeOf(node: Node): number {
  let size = NaN
  node
    .query({ type: 'size' }, { consistency: 'stale' })
    .subscribe({ next: ({ bytes }) => (size = bytes!), error: () => undefined })
    .unsubscribe()
  return size
}
