import { Observable, type Observer, type OperatorFunction, type Subscription } from 'rxjs'

type Arguments<T> = [
  next?: Partial<Observer<T>> | ((value: T) => void) | null,
  error?: ((error: unknown) => void) | null,
]

/** RxJS ends the process at an error that nobody takes. A subscriber without a callback for errors gets `unwatched$`. */
export function orUnwatched<T>(watched$: Observable<T>, unwatched$: Observable<T>): Observable<T> {
  const subscribe = (...given: Arguments<T>): Subscription => {
    const [next, error] = given
    const takesErrors = Boolean(typeof next === 'object' && next !== null ? next.error : error)
    return (takesErrors ? watched$ : unwatched$).subscribe(...(given as [Observer<T>]))
  }
  return Object.assign(new Observable<T>((subscriber) => watched$.subscribe(subscriber)), {
    subscribe,
  })
}

/** Like `pipe`, but the source still learns whether its subscriber takes errors. */
export function pipeUnwatched<T, U>(
  source$: Observable<T>,
  operator: OperatorFunction<T, U>,
): Observable<U> {
  const unwatched$ = new Observable<T>((subscriber) =>
    source$.subscribe({
      next: (value) => subscriber.next(value),
      complete: () => subscriber.complete(),
    }),
  )
  return orUnwatched(source$.pipe(operator), unwatched$.pipe(operator))
}

/** Whether the source wants to learn if its subscriber takes errors. */
export const isUnwatched = (source$: Observable<unknown>): boolean =>
  Object.hasOwn(source$, 'subscribe')
