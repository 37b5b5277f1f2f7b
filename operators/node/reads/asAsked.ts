import { isPlainObject } from '../../../lib/support/values.ts'

/** Objects of one query that are copied. A query may have cycles. */
const MAX_COPIES = 256

const isCopied = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && (Array.isArray(value) || isPlainObject(value))

/**
 * Returns a function that gives the query as it is now: a caller may reuse its object while the read waits. An unchanged query
 * stays the same object, because a machine may compare by identity.
 */
export function asAsked<Q>(query: Q): () => Q {
  let copies = 0
  const copyOf = (value: unknown): unknown => {
    if (!isCopied(value) || ++copies > MAX_COPIES) return value
    if (Array.isArray(value)) return value.map(copyOf)
    const copy = { ...value }
    for (const key of Object.keys(copy)) if (isCopied(copy[key])) copy[key] = copyOf(copy[key])
    return copy
  }
  const copy = copyOf(query) as Q
  return () => (isSame(copy, query) ? query : copy)
}

function isSame(copy: unknown, value: unknown): boolean {
  if (Object.is(copy, value)) return true
  if (!isCopied(copy) || !isCopied(value)) return false
  if (Array.isArray(copy))
    return copy.length === value['length'] && copy.every((item, i) => isSame(item, value[i]))
  const keys = Object.keys(copy)
  return (
    keys.length === Object.keys(value).length && keys.every((key) => isSame(copy[key], value[key]))
  )
}
