import {
  distinctUntilChanged,
  EMPTY,
  filter,
  map,
  merge,
  Observable,
  retry,
  skip,
  switchMap,
  take,
  timer,
} from 'rxjs'
import { leaderOf, type State } from '../../lib/protocol/state.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { Source } from './source.ts'

/**
 * Emits `true` once this server has applied `index`. Emits `false` if it has applied all that the cluster had committed
 * at the subscription, and still lacks it: no server of this cluster has given out that index.
 */
export function reaches<C>(source: Source<C>, index: Index): Observable<boolean> {
  const hasApplied = ({ appliedIndex }: State): boolean => appliedIndex >= index
  return merge(source.dispatcher.state$.pipe(filter(hasApplied)), confirmedState(source)).pipe(
    take(1),
    map(hasApplied),
  )
}

/** The state in which a linearizable read is ready. */
function confirmedState<C>({ dispatcher, settings }: Source<C>): Observable<State> {
  const read$ = new Observable<void>((subscriber) =>
    dispatcher.quorumReads.submit({
      ready: () => subscriber.next(),
      fail: (error) => subscriber.error(error),
    }),
  ).pipe(retry({ delay: () => timer(settings.heartbeat, settings.scheduler) }))
  return dispatcher.notableState$.pipe(
    // A read that waits for a leader would hold up `stop`, and take the place of a query.
    map((state) => leaderOf(state) !== undefined),
    distinctUntilChanged(),
    switchMap((hasLeader) => (hasLeader ? read$ : EMPTY)),
    // A step answers its reads before it publishes its state.
    switchMap(() => dispatcher.state$.pipe(skip(1))),
  )
}
