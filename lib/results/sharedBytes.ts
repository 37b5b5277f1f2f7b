// The clients of one live query get the same result, so the first to send it encodes it for all.
import { isObject } from './search.ts'

/** The bytes are weak too, because a result that is a part of the state can live long. */
const shared = /* @__PURE__ */ new WeakMap<object, WeakRef<Uint8Array> | undefined>()

/** Call it after each run of a query, because a machine may change its result in place. */
export function renewResult(result: unknown, isShared: boolean): void {
  if (isObject(result) && (isShared || shared.has(result))) shared.set(result, undefined)
}

/** Encodes a shared result once for each run, and any other each time. */
export function sharedBytes(result: unknown, encode: () => Uint8Array): Uint8Array {
  if (!isObject(result) || !shared.has(result)) return encode()
  let bytes = shared.get(result)?.deref()
  if (bytes === undefined) shared.set(result, new WeakRef((bytes = encode())))
  return bytes
}
