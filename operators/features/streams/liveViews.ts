import { distinctUntilChanged, map, Observable, take } from 'rxjs'
import { ConfigError } from '../../../lib/errors.ts'
import { structuredCodec } from '../../codec.ts'
import { isDurable } from '../../options/checks.ts'
import type { View } from '../../machines/driver.ts'
import { lastOf, sequence, type Sequence } from './sequence.ts'
import { isRepairedAfter, Pace, whileRunning, type Source } from './source.ts'

/** A live query rests this many times as long as it took. */
const REST_FACTOR = 4

/** Reads the state with its index. The machine can be ahead of the node, which has to report that entry first. */
export function* readView<C>(
  source: Source<C>,
  pace: Pace,
  of: { readonly query?: unknown },
): Sequence<View> {
  const view = yield* lastOf(
    new Observable<View>((observer) => source.driver.view(of, observer)).pipe(take(1)),
  )
  yield* pace.untilApplied(view.index)
  return isRepairedAfter(source, view.index) ? yield* readView(source, pace, of) : view
}

/** Implements `node.select`. */
export const select = <S, C, T>(
  source: Source<C>,
  selector: (state: S) => T,
  isEqual: (a: T, b: T) => boolean = Object.is,
): Observable<T> =>
  sequence<S>(function* (output) {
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
      const { index, state } = yield* readView(source, pace, {})
      next = index + 1
      output.next(state as S)
    }
  }).pipe(
    whileRunning(source),
    distinctUntilChanged(),
    map((state) => selector(state)),
    distinctUntilChanged(isEqual),
  )

/** Implements `node.liveQuery`. */
export function liveQuery<C, A>(
  source: Source<C>,
  query: unknown,
  isEqual?: (a: A, b: A) => boolean,
): Observable<A> {
  const { core, driver, settings } = source
  const results$ = sequence<A>(function* (output) {
    const pace = new Pace(source)
    for (let next = 0; ;) {
      yield* pace.untilApplied(next)
      next = core.state.appliedIndex + 1
      const start = settings.scheduler.now()
      output.next((yield new Observable((observer) => driver.query(query, observer))) as A)
      const elapsed = settings.scheduler.now() - start
      if (elapsed > 0) yield* pace.pause(REST_FACTOR * elapsed)
    }
  })
  return results$.pipe(
    whileRunning(source),
    isEqual === undefined
      ? distinctUntilChanged(isSameContent, (result: A) => contentOf(result))
      : distinctUntilChanged(isEqual),
  )
}

const codec = structuredCodec()

/** A result that cannot be encoded has no content to compare, and always counts as new. */
function contentOf(result: unknown): Uint8Array | undefined {
  try {
    return codec.encode(result)
  } catch {
    return undefined
  }
}

const isSameContent = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a !== undefined && a.length === b?.length && a.every((byte, i) => byte === b[i])
