import type { Observer } from 'rxjs'

/**
 * Keeps the results of a node's calls from the application until its selectors have emitted their state. A client has
 * none, so a page loads none of its code.
 */
export interface Hold {
  /** Whether a result of this moment has to wait. */
  readonly isOn: boolean
  /** Calls `deliver` at once, or after the selectors and all earlier results. */
  pass<T>(deliver: (value: T) => void, value: T): void
  /** Calls `submit`, so that a result which comes later passes this hold. */
  submit(submit: (...values: unknown[]) => unknown, values: readonly unknown[]): unknown
  /** `promise.then(copy, fail)`, whose result passes this hold unless the options of the call allow an old state. */
  promise<T>(
    promise: Promise<T>,
    copy: ((value: T) => T) | undefined,
    fail: (error: unknown) => T | Promise<T>,
    options: unknown,
  ): Promise<T>
  /** Makes the later values of a call pass this hold. Its end never overtakes them. */
  observer<T>(observer: Observer<T>, isEarly: () => boolean): Observer<T>
}
