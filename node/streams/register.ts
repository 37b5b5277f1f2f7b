import {
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  ignoreElements,
  interval,
  map,
  merge,
  startWith,
  switchMap,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs'
import { leaderOf } from '../../lib/protocol/state.ts'
import { isStateless } from '../../lib/protocol/additions/cluster/witnesses.ts'
import type { Source } from './source.ts'

const REPEAT_MS = 250

/**
 * Gives a new consumer a position at the end of the log, from any server, and completes once it has one. Servers keep
 * results only for consumers that the log names, so the mark goes ahead of each batch that this server proposes meanwhile.
 */
export const register = (
  { dispatcher, driver, settings }: Source,
  name: string,
): Observable<never> =>
  defer(() => {
    const isKnown = (): boolean => driver.facts().consumers.positions.has(name)
    if (isKnown()) return EMPTY
    const occasions$ = dispatcher.notableState$.pipe(
      map((state) => (leaderOf(state) === undefined ? undefined : state.term)),
      distinctUntilChanged(),
      switchMap((term) =>
        term === undefined ? EMPTY : interval(REPEAT_MS, settings.scheduler).pipe(startWith(0)),
      ),
    )
    return merge(occasions$, dispatcher.proposing$).pipe(
      filter(() => !isStateless(dispatcher.state)),
      tap(() => dispatcher.request({ type: 'markWanted', mark: { consumer: name, isNew: true } })),
      ignoreElements(),
      takeUntil(dispatcher.state$.pipe(filter(isKnown))),
    )
  })
