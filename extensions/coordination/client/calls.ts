import {
  defer,
  firstValueFrom,
  from,
  fromEvent,
  identity,
  map,
  of,
  takeUntil,
  throwIfEmpty,
  type InteropObservable,
  type MonoTypeOperatorFunction,
  type Observable,
} from 'rxjs'
import { Stopped } from 'rxraft'
import { lazyWorkOf } from 'rxraft/internal'

/** The option that every call has. */
export interface AbortOptions {
  /** Aborting cancels the call. A command that was sent may still take effect. Default: none. */
  readonly signal?: AbortSignal | undefined
}

/** What a user's function returns: a stream of results, a promise of one, or the result itself. */
export type Work<T> =
  Observable<T> | InteropObservable<T> | AsyncIterable<T> | Generator<T> | PromiseLike<T> | T

/** RxJS would also take an array, a `Set` or a `Map` for a stream, and only its last item would be the result. */
export function streamOf<T>(work: Work<T>): Observable<T> | undefined {
  const isIterated =
    typeof work === 'object' && work !== null && Symbol.asyncIterator in work && !('then' in work)
  return lazyWorkOf<T>(work) ?? (isIterated ? from(work as AsyncIterable<T>) : undefined)
}

const whenAborted = (signal: AbortSignal): Observable<unknown> =>
  defer(() => (signal.aborted ? of(true) : fromEvent(signal, 'abort')))

export const untilAborted = <T>(signal: AbortSignal | undefined): MonoTypeOperatorFunction<T> =>
  signal === undefined ? identity : takeUntil(whenAborted(signal))

/** Errors with the reason of the signal. */
export const failOnAbort = <T>(signal: AbortSignal | undefined): MonoTypeOperatorFunction<T> =>
  signal === undefined
    ? identity
    : takeUntil(whenAborted(signal).pipe(map(() => signal.throwIfAborted())))

export const toPromise = <T>(source: Observable<T>, options?: AbortOptions): Promise<T> =>
  firstValueFrom(
    source.pipe(
      failOnAbort(options?.signal),
      throwIfEmpty(() => new Stopped('none')),
    ),
  )
