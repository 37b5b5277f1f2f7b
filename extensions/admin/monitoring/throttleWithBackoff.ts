import { defer, throttle, timer, type MonoTypeOperatorFunction } from 'rxjs'

/** Milliseconds between the first two values, and the maximum between later ones. */
const FIRST = 10_000
const LONGEST = 600_000

/**
 * Emits the first value at once, the next after 10 s, and then doubles the pause up to 10 minutes.
 * For conditions that last.
 */
export const throttleWithBackoff =
  <T>(): MonoTypeOperatorFunction<T> =>
  (source) =>
    defer(() => {
      let count = 0
      return source.pipe(throttle(() => timer(Math.min(FIRST * 2 ** count++, LONGEST))))
    })
