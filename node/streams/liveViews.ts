import { defer, distinctUntilChanged, map, Observable, take } from 'rxjs'
import { ConfigError } from '../../lib/protocol/errors.ts'
import { isDurable } from '../../lib/options/checks.ts'
import type { View } from '../machines/driver.ts'
import { copyState } from '../../lib/support/copyState.ts'
import type { MachineStreams } from '../../lib/types/streams.ts'
import { distinctContent, withContent, type EncodedView } from './contents.ts'
import { queryKey } from './queryKey.ts'
import { ownResult, resultView, type ResultView } from './resultViews.ts'
import { SharedReads } from './sharedReads.ts'
import { lastOf, sequence, type Sequence } from './sequence.ts'
import { isReadable, isRepairedAfter, Pace, whileRunning, type Source } from './source.ts'

/** A live query rests this many times as long as it took. */
const REST_FACTOR = 4

/** Reads the state with its index. The machine can be ahead of the node, which has to report that entry first, unless it ends. */
export function* readView<C>(
  source: Source<C>,
  pace: Pace,
  of: { readonly query?: unknown },
): Sequence<View> {
  const view = yield* lastOf(
    new Observable<View>((observer) => source.driver.view(of, observer)).pipe(
      take(1),
      map((found) => ('query' in of ? resultView(found) : found)),
    ),
  )
  if (!source.core.isStopped) yield* pace.untilApplied(view.index)
  return isRepairedAfter(source, view.index) ? yield* readView(source, pace, of) : view
}

/** Creates `node.select` and `node.state$`. All their subscribers share one reader of the state. */
export function createStateViews<S, C>(
  source: Source<C>,
): Pick<MachineStreams<S, C, never, never>, 'state$' | 'select'> {
  const state$ = new SharedReads(source).read(undefined, states(source)).pipe(
    map(({ state }) => state as S),
    distinctUntilChanged(),
  )
  return {
    state$,
    select: (selector, isEqual) =>
      state$.pipe(
        map((state) => selector(state)),
        distinctUntilChanged(typeof isEqual === 'function' ? isEqual : Object.is),
      ),
  }
}

const states = <C>(source: Source<C>): Observable<View> =>
  sequence<View>(function* (output) {
    if (isDurable(source.settings.machine)) {
      throw new ConfigError(
        'machine',
        'durable',
        'a reducer for select() and state$: use liveQuery(query) instead',
      )
    }
    const pace = new Pace(source)
    for (let next = 0; ;) {
      yield* pace.untilApplied(next)
      const view = yield* readView(source, pace, {})
      next = view.index + 1
      output.next(view)
    }
  }, source.core.inContext).pipe(whileRunning(source))

/** Creates `node.liveQuery`. Subscribers of equal queries share one reader. */
export function createLiveQuery<C, Q, A>(
  source: Source<C>,
): MachineStreams<unknown, C, Q, A>['liveQuery'] {
  const plain = new SharedReads<ResultView>(source)
  const encoded = new SharedReads<EncodedView>(source)
  return (query, isEqual) =>
    defer(() => {
      const key = queryKey(query)
      // The reader may outlive this subscriber, who is then free to change its query.
      const results$ = results(source, key === query ? query : copyState(query))
      const changes$: Observable<ResultView> =
        typeof isEqual !== 'function'
          ? encoded.read(key, results$.pipe(withContent)).pipe(distinctContent)
          : plain
              .read(key, results$)
              .pipe(distinctUntilChanged((a, b) => isEqual(ownResult(a) as A, ownResult(b) as A)))
      return changes$.pipe(map((view) => ownResult(view) as A))
    })
}

/** Each result includes the entry at its index, and perhaps later ones. */
function results<C>(source: Source<C>, query: unknown): Observable<ResultView> {
  const { core, driver, settings } = source
  return sequence<ResultView>(function* (output) {
    const pace = new Pace(source)
    for (let next = 0; ;) {
      yield* pace.untilApplied(next)
      const index = core.state.appliedIndex
      const start = settings.scheduler.now()
      const state = yield new Observable((observer) => driver.query(query, observer))
      // This server may learn that it differs while a database computes the answer.
      if (!isReadable(core.state) || isRepairedAfter(source, index)) continue
      next = index + 1
      output.next(resultView({ index, state }))
      const elapsed = settings.scheduler.now() - start
      if (elapsed > 0) yield* pace.pause(REST_FACTOR * elapsed)
    }
  }, core.inContext).pipe(whileRunning(source))
}
