import { isExactly, isPlainObject } from '../../lib/protocol/support/values.ts'

/** Equal for queries of plain data with the same content. Any other query equals only itself. */
export function queryKey(query: unknown): unknown {
  try {
    return JSON.stringify(query, withType)
  } catch {
    return query
  }
}

/** JSON alone would confuse `NaN` with `null`, a date with its text, and all maps with each other. */
function withType(this: Record<string, unknown>, name: string): unknown {
  const value = this[name]
  if (value === null) return null
  if (typeof value === 'object' && (isPlainObject(value) || isExactly(value, Array))) return value
  if (!isPrimitive(value)) throw new TypeError('the query is not plain data')
  return `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)}`
}

const isPrimitive = (value: unknown): value is string | number | bigint | boolean | undefined =>
  ['string', 'number', 'bigint', 'boolean', 'undefined'].includes(typeof value)
