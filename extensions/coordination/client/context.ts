import { Observable } from 'rxjs'
import { runtime } from '../ambient.ts'

/** Calls a function with the stores that `AsyncLocalStorage` had at an earlier time. */
export type InContext = <T>(call: () => T) => T

export function captureContext(): InContext {
  const hooks = runtime?.getBuiltinModule?.('node:async_hooks')
  if (hooks === undefined) return (call) => call()
  const resource = new hooks.AsyncResource('rxraft')
  // Before Node.js 24, `enterWith` writes to the running resource, so each call needs its own.
  return (call) =>
    resource.runInAsyncScope(() => new hooks.AsyncResource('rxraft').runInAsyncScope(call))
}

/** Results arrive in batches, in the context of the first caller or of a socket. This restores the subscriber's own. */
export const inSubscriberContext = <T>(source: Observable<T>): Observable<T> =>
  new Observable((subscriber) => {
    const inContext = captureContext()
    return source.subscribe({
      next: (value) => inContext(() => subscriber.next(value)),
      error: (error: unknown) => inContext(() => subscriber.error(error)),
      complete: () => inContext(() => subscriber.complete()),
    })
  })
