// Snapshots have their rows in this order, and handlers see it, so it is a format.
import type { Key } from './types.ts'

/** Comes after every key, for the end of a range. */
export const LAST = true

/** A key, a bound of a range, or the pair of value and key in an index. */
export type TreeKey = string | number | typeof LAST | readonly TreeKey[]

export function compareKeys(a: TreeKey, b: TreeKey): number {
  // A comparison that sees only one type is much faster.
  if (typeof a === 'string' && typeof b === 'string') return a < b ? -1 : a === b ? 0 : 1
  if (typeof a === 'number' && typeof b === 'number') return a < b ? -1 : a === b ? 0 : 1
  if (typeof a !== 'object' || typeof b !== 'object') return rankOf(a) - rankOf(b)
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const order = compareKeys(a[i]!, b[i]!)
    if (order !== 0) return order
  }
  return a.length - b.length
}

const rankOf = (key: TreeKey): number =>
  typeof key === 'number' ? 0 : typeof key === 'string' ? 1 : key === LAST ? 3 : 2

/** Returns the key as a table keeps it: 0 for -0, and a frozen copy of a list. Errors call it `name`. */
export function toKey(value: unknown, name = 'the key of a table'): Key {
  if (isScalar(value)) return withoutSign(value)
  if (!Array.isArray(value)) throw wrongKey(name, describe(value))
  const items = Array.from(value as unknown[], (item) => {
    if (isScalar(item)) return withoutSign(item)
    throw wrongKey(name, `a list with ${describe(item)}`)
  })
  return Object.freeze(items)
}

const isScalar = (value: unknown): value is string | number =>
  typeof value === 'string' || (typeof value === 'number' && !Number.isNaN(value))

const withoutSign = (value: string | number): string | number => (value === 0 ? 0 : value)

const wrongKey = (name: string, found: string): TypeError =>
  new TypeError(`${name} is ${found}: expected a text, a number, or a list of those`)

/** Names the kind of a value, and quotes no data. */
export function describe(value: unknown): string {
  if (value === undefined || value === null || Number.isNaN(value)) return String(value)
  if (Array.isArray(value)) return 'a list'
  if (typeof value !== 'object') return typeof value === 'string' ? 'a text' : `a ${typeof value}`
  const name = (Object.getPrototypeOf(value) as object | null)?.constructor?.name
  return !name || name === 'Object' ? 'an object' : `an object of the class ${name}`
}
