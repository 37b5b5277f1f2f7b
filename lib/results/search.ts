import { isTable } from '../protocol/support/tableMark.ts'
import { isInstance } from '../protocol/support/values.ts'

export const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null

/** An async iterator counts too. */
export const isIterator = (value: object): boolean =>
  typeof (value as Partial<Iterator<unknown>>).next === 'function' &&
  (Symbol.iterator in value || Symbol.asyncIterator in value)

/** The values that the codec writes for an object. The rows of a table are no parts. */
export function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || isInstance(value, Set)) return value as Iterable<unknown>
  if (isTable(value) || ArrayBuffer.isView(value)) return []
  if (isInstance(value, Map)) return [...value.keys(), ...value.values()] as unknown[]
  return isInstance(value, Error) ? [value.cause] : Object.values<unknown>(value as never)
}

/** Whether an object matches at any depth of a value. */
export function contains(
  root: unknown,
  matches: (value: object) => boolean,
  childrenOf = partsOf,
): boolean {
  if (!isObject(root)) return false
  if (matches(root)) return true
  // A set also iterates over what is added meanwhile, so it is the queue too.
  const seen = new Set([root])
  for (const value of seen) {
    for (const child of childrenOf(value)) {
      if (!isObject(child)) continue
      if (matches(child)) return true
      seen.add(child)
    }
  }
  return false
}

/** A getter that throws ends the search: only a reader of that field should get its error. */
export function hasIterator(value: unknown): boolean {
  try {
    return contains(value, isIterator)
  } catch {
    return false
  }
}

/** The quick search looks at so many items of a list, because the others are most often alike. */
const QUICK_ITEMS = 8

/** It ends after so many objects. */
const QUICK_OBJECTS = 64

let objectsLeft = 0

/** A search that is cheap enough for each command. It may miss an iterator. */
export function showsIterator(value: unknown): boolean {
  if (!isObject(value)) return false
  objectsLeft = QUICK_OBJECTS
  try {
    return searchQuickly(value)
  } catch {
    return false
  }
}

function searchQuickly(value: object): boolean {
  if (isIterator(value)) return true
  if (--objectsLeft < 0) return false
  // This is faster than asking for the prototype.
  const type: unknown = value.constructor
  if (type === Object) {
    for (const name in value) {
      const field: unknown = value[name as never]
      if (isObject(field) && searchQuickly(field)) return true
    }
    return false
  }
  const isList = Array.isArray(value)
  if (!isList && type !== Map) return false
  let left = QUICK_ITEMS
  for (const item of isList ? (value as unknown[]) : (value as Map<unknown, unknown>).values()) {
    if (isObject(item) && searchQuickly(item)) return true
    if (--left === 0) break
  }
  return false
}
