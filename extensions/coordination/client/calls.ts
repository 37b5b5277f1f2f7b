import {
  defer,
  firstValueFrom,
  fromEvent,
  identity,
  map,
  observable,
  of,
  takeUntil,
  throwIfEmpty,
  type MonoTypeOperatorFunction,
  type Observable,
  type ObservableInput,
} from 'rxjs'
import { Stopped } from 'rxraft'

/** The option that every call has. */
export interface AbortOptions {
  /** Aborting cancels the call. A command that was sent may still take effect. Default: none. */
  readonly signal?: AbortSignal | undefined
}

/** What a user's function returns: a promise, an Observable or another `ObservableInput`, or a plain result. */
export type Work<T> = ObservableInput<T> | T

/** A string or a Buffer counts as one result, not as its characters or bytes. */
export const isObservableInput = <T>(work: Work<T>): work is ObservableInput<T> =>
  typeof work === 'object' &&
  work !== null &&
  !ArrayBuffer.isView(work) &&
  ('then' in work || observable in work || Symbol.asyncIterator in work || Symbol.iterator in work)

/** RxJS takes an array, a `Map` or their iterators for a stream, which their author seldom means. A generator is one. */
export const isCollection = (work: unknown): boolean =>
  isObservableInput(work) &&
  Symbol.iterator in work &&
  !('then' in work || observable in work) &&
  Object.prototype.toString.call(work) !== '[object Generator]'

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
