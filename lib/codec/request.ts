// A request is plain data, fixed once: a handler gets what its bytes say, on a node, in a thread and from a client.
import { decode } from './decode.ts'
import { encode, isReserved, WHOLE_FIELDS } from './encode.ts'
import type { RequestForm } from './format.ts'
import { UNFIT } from './leaves.ts'
import { hasOnlyFields, hasOnlyItems } from './losses.ts'
import { hasLoneSurrogate } from './utf8.ts'

export const QUERY: RequestForm = { purpose: 'message', name: 'query' }
export const COMMAND: RequestForm = { purpose: 'command', name: 'command' }

/** A request that later changes of its caller do not reach. */
export interface Fixed<T> {
  /** Equal keys mean equal bytes, so no handler can tell the two requests apart. */
  readonly key: string
  readonly value: T
}

/** Returns the request as its bytes give it. Throws `NotReplicable` for data that they would lack, and `CommandTooLarge`. */
export function fix<T>(request: T, form: RequestForm): T {
  // The short cut cannot tell a proxy.
  const copy = form.isExact ? UNFIT : copyTree(request, { room: SMALL_TREE, form })
  return (copy === UNFIT ? read(bytesOf(request, form), form) : copy) as T
}

/** The same, with a key. */
export function fixWithKey<T>(request: T, form: RequestForm): Fixed<T> {
  const bytes = bytesOf(request, form)
  let key = ''
  for (let at = 0; at < bytes.length; at += KEY_STEP)
    key += String.fromCharCode.apply(null, bytes.subarray(at, at + KEY_STEP) as never)
  return { key, value: read(bytes, form) as T }
}

/** The arguments of a call need the stack. */
const KEY_STEP = 4_096

/** Binary values are views of these bytes, and the encoder reuses its memory. */
const bytesOf = (request: unknown, form: RequestForm): Uint8Array =>
  new Uint8Array(encode(request, form.purpose, form.name, form))

const read = (bytes: Uint8Array, { purpose }: RequestForm): unknown =>
  decode(bytes, 0, bytes.length, purpose)

/** Values in a tree that is copied without bytes. This also ends a cycle. */
const SMALL_TREE = WHOLE_FIELDS

/** Gives the same value as the codec, several times as fast, or `UNFIT`. */
function copyTree(value: unknown, walk: { room: number; readonly form: RequestForm }): unknown {
  if (--walk.room < 0 || typeof value === 'function' || typeof value === 'symbol') return UNFIT
  if (typeof value === 'string')
    return walk.form.purpose === 'command' && hasLoneSurrogate(value) ? UNFIT : value
  if (typeof value !== 'object' || value === null) return value
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Array.prototype && Array.isArray(value)) {
    if (value.length > walk.room || !hasOnlyItems(value)) return UNFIT
    const items: unknown[] = []
    for (let i = 0; i < value.length; i++)
      if (!(i in value) || (items[i] = copyTree(value[i], walk)) === UNFIT) return UNFIT
    return items
  }
  if (prototype === Date.prototype)
    return hasOnlyFields(value, 0) ? new Date((value as Date).getTime()) : UNFIT
  if (prototype !== Object.prototype) return UNFIT
  const keys = Object.keys(value)
  if (!hasOnlyFields(value, keys.length)) return UNFIT
  const fields: Record<string, unknown> = {}
  for (const key of keys)
    if (isReserved(key) || (fields[key] = copyTree(value[key as never], walk)) === UNFIT)
      return UNFIT
  return fields
}
