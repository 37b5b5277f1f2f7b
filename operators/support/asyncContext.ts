/** Calls a function with the stores that `AsyncLocalStorage` had at an earlier time. */
export type InContext = <A, T>(call: (value: A) => T, value: A) => T

export function captureContext(): InContext {
  const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks')
  if (hooks === undefined) return (call, value) => call(value)
  const resource = new hooks.AsyncResource('rxraft')
  return (call, value) => resource.runInAsyncScope(call, undefined, value)
}
