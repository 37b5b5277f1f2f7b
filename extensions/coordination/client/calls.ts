import {
  defer,
  firstValueFrom,
  from,
  fromEvent,
  identity,
  map,
  Observable,
  of,
  takeUntil,
  throwIfEmpty,
  type InteropObservable,
  type MonoTypeOperatorFunction,
  type Subscribable,
} from 'rxjs'
import { Stopped } from 'rxraft'

/** The option that every call has. */
export interface AbortOptions {
  /** Aborting cancels the call. A command that was sent may still take effect. Default: none. */
  readonly signal?: AbortSignal | undefined
}

/** What a user's function returns: a stream of results, a promise of one, or the result itself. */
export type Work<T> =
  Observable<T> | InteropObservable<T> | AsyncIterable<T> | Generator<T> | PromiseLike<T> | T

/** Two copies of RxJS use different keys if a polyfill of the symbol was loaded between them. */
const interopOf = (work: object): unknown =>
  (work as Record<string, unknown>)['@@observable'] ??
  (Symbol.observable && (work as InteropObservable<unknown>)[Symbol.observable])

/** Whichever copy of RxJS, or other library, has made it. */
export const isObservable = (work: unknown): boolean =>
  Object(work) === work && typeof interopOf(work as object) === 'function'

/** RxJS would also take an array, a `Set` or a `Map` for a stream, and only its last item would be the result. */
export function streamOf<T>(work: Work<T>): Observable<T> | undefined {
  if (isObservable(work)) {
    const source = (interopOf(work as object) as () => Subscribable<T>).call(work)
    return new Observable((subscriber) => source.subscribe(subscriber))
  }
  if (typeof work !== 'object' || work === null || 'then' in work) return undefined
  const isStream =
    Symbol.asyncIterator in work || Object.prototype.toString.call(work) === '[object Generator]'
  return isStream ? from(work as AsyncIterable<T>) : undefined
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
