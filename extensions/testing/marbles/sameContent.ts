import { isInstance, isPlainObject, prototypeOf } from '../../../lib/protocol/support/values.ts'

/** The pairs of objects that are being compared, so that a cycle ends. */
type Open = readonly (readonly [object, object])[]

/**
 * Compares like `deepStrictEqual` of Node.js, which browsers lack: the order of keys, and that in a `Map` or a
 * `Set`, does not count.
 */
export function isSameContent(a: unknown, b: unknown, open: Open = []): boolean {
  if (Object.is(a, b)) return true
  if (!isObject(a) || !isObject(b) || classOf(a) !== classOf(b)) return false
  if (open.some((pair) => pair[0] === a && pair[1] === b)) return true
  const deeper: Open = [...open, [a, b]]
  const isSame = (one: unknown, other: unknown): boolean => isSameContent(one, other, deeper)
  const [keys, otherKeys] = [keysOf(a), keysOf(b)]
  const hasSameFields =
    keys.length === otherKeys.length &&
    keys.every((key) => isEnumerable(b, key) && isSame(a[key as never], b[key as never]))
  if (!hasSameFields) return false
  if (isInstance(a, Map) || isInstance(a, Set)) return hasSameEntries(a, b as typeof a, isSame)
  const [items, otherItems] = [hiddenContent(a), hiddenContent(b)]
  if (items === undefined || items.length !== otherItems?.length) return false
  return items.every((item, i) => isSame(item, otherItems[i]))
}

type Collection = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>

function hasSameEntries(
  a: Collection,
  b: Collection,
  isSame: (one: unknown, other: unknown) => boolean,
): boolean {
  const unmatched = new Map(b.entries())
  const take = ([key, item]: [unknown, unknown]): boolean => {
    // Only an object can equal a key other than itself.
    for (const other of isObject(key) ? unmatched.keys() : [key]) {
      if (isSame(key, other) && isSame(item, unmatched.get(other))) return unmatched.delete(other)
    }
    return false
  }
  return a.size === b.size && [...a.entries()].every(take)
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

/** A class of JavaScript itself counts by its name, because under jest each exists twice. */
function classOf(value: object): unknown {
  if (isPlainObject(value)) return 'Object'
  const type: unknown = value.constructor
  const isBuiltIn = typeof type === 'function' && String(type).includes('[native code]')
  return isBuiltIn ? type.name : prototypeOf(value)
}

const isEnumerable = (value: object, key: PropertyKey): boolean =>
  Object.prototype.propertyIsEnumerable.call(value, key)

/** The bytes of a view count as its hidden content, which needs no key for each. */
const keysOf = (value: object): PropertyKey[] =>
  ArrayBuffer.isView(value) ? [] : Reflect.ownKeys(value).filter((key) => isEnumerable(value, key))

/** What an object holds besides its fields, or `undefined` if that cannot be read, as for a promise. */
function hiddenContent(value: object): unknown[] | undefined {
  if (isPlainObject(value)) return []
  if (Array.isArray(value)) return [value.length]
  if (ArrayBuffer.isView(value)) {
    return [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)]
  }
  if (isInstance(value, ArrayBuffer)) return [...new Uint8Array(value)]
  if (isInstance(value, Error)) {
    return [value.name, value.message, value.cause, (value as Partial<AggregateError>).errors]
  }
  if (isInstance(value, RegExp) || value instanceof URL) return [String(value)]
  // A date, or a boxed primitive.
  const primitive: unknown = value.valueOf?.()
  if (!isObject(primitive)) return [primitive]
  // Reading an iterator would use it up.
  if (Symbol.iterator in value && !('next' in value)) return [...(value as Iterable<unknown>)]
  return Symbol.toStringTag in value ? undefined : []
}
