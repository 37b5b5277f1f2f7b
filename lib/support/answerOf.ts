import { EmptyError, type Observable } from 'rxjs'
import { AbortSignals, checkSignal } from './abortSignals.ts'

const signals = /* @__PURE__ */ new AbortSignals()

const NONE: unique symbol = Symbol()

/** Resolves with the last value of a cold call. Rejects if the call throws. Aborting unsubscribes. */
export const answerOf = <T>(call: () => Observable<T>, signal?: AbortSignal): Promise<T> =>
  new Promise((resolve, reject) => {
    checkSignal(signal)
    // The operator `last` would add three subscribers to each read.
    let answer: T | typeof NONE = NONE
    const running = call().subscribe({
      next: (value) => (answer = value),
      error: reject,
      complete: () => (answer === NONE ? reject(new EmptyError()) : resolve(answer)),
    })
    if (signal === undefined) return
    running.add(signals.add(signal, () => (reject(signal.reason as Error), running.unsubscribe())))
  })

/** Makes `read` of `query`. */
export const readOf =
  <Q, A, Options extends object>(query: (query: Q, options?: Options) => Observable<A>) =>
  (given: Q, options?: Options & { readonly signal?: AbortSignal }): Promise<A> => {
    const { signal, ...others } = options ?? {}
    return answerOf(() => query(given, others as Options), signal)
  }
