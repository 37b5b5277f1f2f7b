import {
  catchError,
  defer,
  Observable,
  throwError,
  type Observer,
  type OperatorFunction,
  type Subscription,
} from 'rxjs'
import { PIPE_UNWATCHED } from '../../lib/boundary/unwatched.ts'
import { ConsumerBehind } from './consumerBehind.ts'

type Arguments<T> = [
  next?: Partial<Observer<T>> | ((value: T) => void) | null,
  error?: ((error: unknown) => void) | null,
]

/**
 * RxJS ends the process at an error that nobody takes. So a subscriber without a callback for errors gets `unwatched$`,
 * which waits where `watched$` errors with `ConsumerBehind`.
 */
export function orUnwatched<T>(watched$: Observable<T>, unwatched$: Observable<T>): Observable<T> {
  const subscribe = (...given: Arguments<T>): Subscription => {
    const [next, error] = given
    const takesErrors = Boolean(typeof next === 'object' && next !== null ? next.error : error)
    return (takesErrors ? watched$ : unwatched$).subscribe(...(given as [Observer<T>]))
  }
  /** Only the error itself shows whether an operator takes it, as `catchError` and `retry` do. */
  const pipe = (...operators: []): Observable<T> => {
    const piped$ = watched$.pipe(...operators)
    // An object of another class, such as a promise or a Subject, must stay as it is.
    if (piped$?.constructor !== Observable) return piped$
    let waiting$: Observable<T> | undefined
    const waitIfBehind = catchError<T, Observable<T>>((error: unknown) =>
      error instanceof ConsumerBehind
        ? (waiting$ ??= unwatched$.pipe(...operators))
        : throwError(() => error),
    )
    // Later subscribers of a pipe with `share` must join the one that waits.
    return orUnwatched(
      piped$,
      defer(() => waiting$ ?? waitIfBehind(piped$)),
    )
  }
  // The prototype keeps what an operator has added to its Observable, such as `connect`.
  return Object.assign(Object.create(watched$) as Observable<T>, {
    subscribe,
    pipe,
    [PIPE_UNWATCHED]: <U>(operator: OperatorFunction<T, U>) =>
      orUnwatched(operator(watched$), operator(unwatched$)),
  })
}
