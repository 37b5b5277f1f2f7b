/** Calls a function with the stores that `AsyncLocalStorage` had at an earlier time. */
export type InContext = <A, T>(call: (value: A) => T, value: A) => T

const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks')

export function captureContext(): InContext {
  if (hooks === undefined) return (call, value) => call(value)
  const resource = new hooks.AsyncResource('rxraft')
  return (call, value) => resource.runInAsyncScope(call, undefined, value)
}

/** Calls a function with the present stores. What it sets with `enterWith` does not reach its caller. */
export const inOwnContext = (call: () => void): void =>
  hooks === undefined ? call() : new hooks.AsyncResource('rxraft').runInAsyncScope(call)
