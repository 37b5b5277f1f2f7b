import type { Storage, Transport } from '../types/adapterTypes.ts'

// Not a property: users copy the properties of an adapter onto their own operator.
const bares = /* @__PURE__ */ new WeakMap<object, unknown>()

/** Notes that `checked` is one of our own adapters, and that `bare` is the same without its checks of users' operators. */
export function withBare<A extends Storage | Transport>(checked: A, bare: NoInfer<A>): A {
  bares.set(checked, bare)
  return checked
}

/** Returns `undefined` for an operator that contains any code of a user. */
export const bareOf = <A extends Storage | Transport>(adapter: A): A | undefined =>
  bares.get(adapter) as A | undefined

/** Puts operators of rxraft itself around a transport. They need no checks, and the transport keeps its methods. */
export function ownWrapper(inner: Transport, wrap: (inner: Transport) => Transport): Transport {
  const wrapped = Object.assign(wrap(inner), inner)
  const bare = bareOf(inner)
  return bare === undefined ? wrapped : withBare<Transport>(wrapped, wrap(bare))
}
