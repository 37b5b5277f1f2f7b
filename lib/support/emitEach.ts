import { Observable, type Observer, type OperatorFunction } from 'rxjs'

/** Turns each value into any number of values: `concatMap` without an array and a subscription for each. */
export const emitEach =
  <T, U>(project: (value: T, output: Pick<Observer<U>, 'next'>) => void): OperatorFunction<T, U> =>
  (source) =>
    new Observable((subscriber) =>
      source.subscribe({
        next: (value) => project(value, subscriber),
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
