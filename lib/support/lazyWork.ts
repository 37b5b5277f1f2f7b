// Work that a handler has returned counts as done only once it has run, so nothing here may be ignored.

import { concatMap, EMPTY, from, Observable, type InteropObservable, type Subscribable } from 'rxjs'

/** Two copies of RxJS use different keys if a polyfill of the symbol was loaded between them. */
const interopOf = (work: object): unknown =>
  (work as Record<string, unknown>)['@@observable'] ??
  (Symbol.observable && (work as InteropObservable<unknown>)[Symbol.observable])

/** Whichever copy of RxJS, or other library, has made it. */
export const isAnyObservable = (work: unknown): boolean =>
  Object(work) === work && typeof interopOf(work as object) === 'function'

const GENERATORS = ['[object Generator]', '[object AsyncGenerator]']

/** The stream of an Observable or a generator, whose code has not run yet. `undefined` for any other value. */
export function lazyWorkOf<T>(work: unknown): Observable<T> | undefined {
  if (Object(work) !== work) return undefined
  if (isAnyObservable(work)) {
    const source = (interopOf(work as object) as () => Subscribable<T>).call(work)
    return new Observable((subscriber) => source.subscribe(subscriber))
  }
  const isGenerator = GENERATORS.includes(Object.prototype.toString.call(work))
  return isGenerator ? from(work as AsyncIterable<T>) : undefined
}

/** Completes when a promise has resolved, and the lazy work with which it resolves has ended. */
export const endOfPromise = (promise: PromiseLike<unknown>): Observable<unknown> =>
  from(promise).pipe(concatMap((value) => lazyWorkOf(value) ?? EMPTY))
