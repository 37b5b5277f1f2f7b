import { map, Observable, take } from 'rxjs'
import type { View } from '../machines/driver.ts'
import { resultView } from './resultViews.ts'
import { lastOf, type Sequence } from './sequence.ts'
import { isRepairedAfter, type Pace, type Source } from './source.ts'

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
  if (!source.dispatcher.isStopped) yield* pace.untilApplied(view.index)
  return isRepairedAfter(source, view.index) ? yield* readView(source, pace, of) : view
}
