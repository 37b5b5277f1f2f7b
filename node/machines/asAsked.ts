import { isTable } from '../../lib/protocol/support/tableMark.ts'
import { isInstance, isPlainObject, prototypeOf } from '../../lib/protocol/support/values.ts'
import { copyState, isOfClass } from '../../lib/support/copyState.ts'

type Fields = Record<PropertyKey, unknown>

/** Whether a copy has the present value of an enumerable getter, or the getter. */
type Getters = 'read' | 'kept'

/**
 * Returns a function that gives the query as it is now: a caller may reuse its object while the read waits. What is unchanged
 * stays the same object, because a machine may compare by identity. Objects of classes are never copied.
 */
export function asAsked<Q>(query: Q, getters: Getters = 'read'): () => Q {
  if (!isCopied(query)) return () => query
  // Each copy is flat, so neither a cycle nor a long chain needs the stack.
  const copies = new Map<unknown, object>().set(query, flatCopy(query, getters))
  for (const copy of copies.values())
    for (const item of partsOf(copy))
      if (isCopied(item) && !copies.has(item)) copies.set(item, flatCopy(item, getters))
  return () => {
    const changed = new Set<unknown>()
    for (const [value, copy] of copies) if (hasChanged(value as object, copy)) changed.add(value)
    return changed.size === 0 ? query : (restore(changed, copies).get(query) as Q)
  }
}

const isCopied = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !isOfClass(value) && !isTable(value)

/** To list the names of a longer array or buffer takes a string for each item. */
const MAX_LISTED = 1_024

/** The keys of all own properties but the items of a list. */
function namesOf(value: object): PropertyKey[] {
  const isList = Array.isArray(value) || (ArrayBuffer.isView(value) && 'length' in value)
  if (!isList) return Reflect.ownKeys(value)
  const { length } = value as ArrayLike<unknown>
  if (length > MAX_LISTED) return []
  const keys = Reflect.ownKeys(value)
  return keys.slice(Array.isArray(value) ? keys.indexOf('length') + 1 : length)
}

function flatCopy(value: object, getters: Getters): object {
  const copy = withoutNames(value) as Fields
  for (const name of namesOf(value)) {
    const property = Object.getOwnPropertyDescriptor(value, name)
    if (property === undefined) continue
    const { enumerable = false } = property
    if (!('value' in property) && (getters === 'kept' || !enumerable)) {
      Object.defineProperty(copy, name, property)
      continue
    }
    const item = (value as Fields)[name]
    // An assignment is several times as fast, but would call the setter of `__proto__`.
    if (enumerable && !(name in copy)) copy[name] = item
    else Object.defineProperty(copy, name, { ...ORDINARY, enumerable, value: item })
  }
  return copy
}

const ORDINARY = { writable: true, configurable: true }

function withoutNames(value: object): object {
  if (Array.isArray(value)) return Array.prototype.slice.call(value) as unknown[]
  if (isPlainObject(value)) return Object.create(prototypeOf(value)) as object
  if (isInstance(value, Map)) return new Map(value)
  return isInstance(value, Set) ? new Set(value) : copyState(value)
}

function itemsOf(value: object): unknown[] {
  if (Array.isArray(value)) return value
  if (isPlainObject(value)) return []
  if (isInstance(value, Map)) return [...value].flat()
  return isInstance(value, Set) ? [...value] : []
}

/** Calls no getter. */
const fieldOf = (copy: object, name: PropertyKey): unknown =>
  Object.getOwnPropertyDescriptor(copy, name)!.value

const partsOf = (copy: object): unknown[] =>
  itemsOf(copy).concat(namesOf(copy).map((name) => fieldOf(copy, name)))

function hasChanged(value: object, copy: object): boolean {
  try {
    return !isSame(copy, value)
  } catch {
    // The caller has revoked a proxy.
    return true
  }
}

function isSame(copy: object, value: object): boolean {
  const names = namesOf(copy)
  if (!isEqual(names, namesOf(value))) return false
  if (isPlainObject(copy) && prototypeOf(copy) !== prototypeOf(value)) return false
  for (const name of names) {
    const before: { value?: unknown; get?: unknown } = Object.getOwnPropertyDescriptor(copy, name)!
    const isUnchanged =
      'value' in before
        ? Object.is(before.value, (value as Fields)[name])
        : before.get === Object.getOwnPropertyDescriptor(value, name)!.get
    if (!isUnchanged) return false
  }
  return isPlainObject(copy) || isEqual(contentOf(copy), contentOf(value))
}

function contentOf(value: object): ArrayLike<unknown> {
  if (Array.isArray(value)) return value as unknown[]
  // A buffer that the caller has transferred is empty, and allows no view.
  if ('byteLength' in value && value.byteLength === 0) return []
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  if (isInstance(value, ArrayBuffer)) return new Uint8Array(value)
  return isInstance(value, Date) ? [value.getTime()] : itemsOf(value)
}

function isEqual(a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (!Object.is(a[i], b[i])) return false
  return true
}

/** Returns a new object for each that has changed, or contains one that has. */
function restore(changed: Set<unknown>, copies: Map<unknown, object>): Map<unknown, object> {
  const holders = new Map([...copies.keys()].map((value) => [value, [] as unknown[]]))
  for (const [value, copy] of copies)
    for (const part of partsOf(copy)) holders.get(part)?.push(value)
  for (const value of changed) for (const holder of holders.get(value)!) changed.add(holder)
  return link(new Map([...changed].map((value) => [value, flatCopy(copies.get(value)!, 'kept')])))
}

/** Lets the copies contain each other, in place of the caller's objects. */
function link(copies: Map<unknown, object>): Map<unknown, object> {
  const own = (item: unknown): unknown => copies.get(item) ?? item
  for (const copy of copies.values()) {
    for (const name of namesOf(copy)) {
      const value = copies.get(fieldOf(copy, name))
      if (value !== undefined) Object.defineProperty(copy, name, { value })
    }
    if (Array.isArray(copy)) copy.forEach((item, i) => (copy[i] = own(item)))
    else if (isInstance(copy, Map) || isInstance(copy, Set)) {
      const pairs = [...copy.entries()]
      copy.clear()
      for (const [key, item] of pairs)
        if ('add' in copy) copy.add(own(item))
        else copy.set(own(key), own(item))
    }
  }
  return copies
}
