import { isTable } from '../../lib/protocol/support/tableMark.ts'
import { isInstance, isPlainObject } from '../../lib/protocol/support/values.ts'
import { copyState, isOfClass } from '../../lib/support/copyState.ts'

type Fields = Record<string, unknown>

/**
 * Returns a function that gives the query as it is now: a caller may reuse its object while the read waits. An unchanged query
 * stays the same object, because a machine may compare by identity. Objects of classes are never copied.
 */
export function asAsked<Q>(query: Q): () => Q {
  if (!isCopied(query)) return () => query
  // Each copy is flat, so neither a cycle nor a long chain needs the stack.
  const copies = new Map<unknown, object>().set(query, flatCopy(query))
  for (const copy of copies.values())
    for (const item of itemsOf(copy))
      if (isCopied(item) && !copies.has(item)) copies.set(item, flatCopy(item))
  return () => {
    for (const [value, copy] of copies)
      if (!isSame(copy, value as object)) return link(copies).get(query) as Q
    return query
  }
}

const isCopied = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !isOfClass(value) && !isTable(value)

const isFields = (value: object): value is Fields => isPlainObject(value) || Array.isArray(value)

function flatCopy(value: object): object {
  if (isFields(value)) return Array.isArray(value) ? value.slice() : { ...value }
  if (isInstance(value, Map)) return new Map(value)
  return isInstance(value, Set) ? new Set(value) : copyState(value)
}

function itemsOf(value: object): unknown[] {
  if (isFields(value)) return Array.isArray(value) ? value : Object.values(value)
  if (isInstance(value, Map)) return [...value].flat()
  return isInstance(value, Set) ? [...value] : []
}

function isSame(copy: object, value: object): boolean {
  if (isPlainObject(copy) && !isEqual(Object.keys(copy), Object.keys(value))) return false
  return isEqual(contentOf(copy), contentOf(value))
}

function contentOf(value: object): ArrayLike<unknown> {
  if (isFields(value)) return itemsOf(value)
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

/** Lets the copies contain each other, in place of the caller's objects. */
function link(copies: Map<unknown, object>): Map<unknown, object> {
  const own = (item: unknown): unknown => copies.get(item) ?? item
  for (const copy of copies.values()) {
    if (isFields(copy)) for (const key of Object.keys(copy)) copy[key] = own(copy[key])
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
