// Commands can carry cursors, so their text is a format.
import { fnv1a } from '../protocol/support/fnv1a.ts'
import { quoteIndex } from './indexNames.ts'
import { describe, type TreeKey } from './keys.ts'

/** What a cursor is valid for. */
export interface Order {
  readonly method: 'range' | 'by' | 'rangeBy'
  /** The name of the index, which is empty for `range`. */
  readonly index: string
  readonly reverse: boolean
}

type Content = readonly [method: Order['method'], index: string, reverse: 0 | 1, last: TreeKey]

/** Returns base64url of a checksum and JSON. `last` is the key in the tree of the last row of a page. */
export function cursorOf({ method, index, reverse }: Order, last: TreeKey): string {
  const json = toJson([method, index, Number(reverse), last]).replace(/[\u0080-\uffff]/g, escape)
  const base64 = btoa(fnv1a(json).toString(36) + json)
  return base64.replace(/=/g, '').replace(/\+/g, '-').replace(/\//g, '_')
}

const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`

function toJson(key: TreeKey): string {
  if (typeof key === 'object') return `[${key.map(toJson).join()}]`
  // JSON has no `Infinity`, but parses this number as one.
  return typeof key === 'number' ? String(key).replace('Infinity', '1e999') : JSON.stringify(key)
}

/** Returns the `last` of a cursor. Throws `TypeError` unless a page in this order has made it. */
export function readCursor(cursor: unknown, order: Order): TreeKey {
  const found = typeof cursor === 'string' ? parse(cursor) : undefined
  if (found === undefined)
    throw wrongCursor(typeof cursor === 'string' ? 'no cursor, or a damaged one' : describe(cursor))
  const [made, expected] = [describeOrder(found.order), describeOrder(order)]
  if (made !== expected) throw wrongCursor(`a cursor of ${made}, not of ${expected}`)
  return found.last
}

function parse(cursor: string): { readonly order: Order; readonly last: TreeKey } | undefined {
  try {
    const text = atob(cursor.replace(/-/g, '+').replace(/_/g, '/'))
    const [method, index, reverse, last] = JSON.parse(text.slice(text.indexOf('['))) as Content
    const order = { method, index, reverse: reverse === 1 }
    const isPair = Array.isArray(last) && last.length === 2
    const isWhole = typeof method === 'string' && typeof index === 'string' && isKey(last, 3)
    if (!isWhole || (method !== 'range' && !isPair)) return undefined
    return cursorOf(order, last) === cursor ? { order, last } : undefined
  } catch {
    return undefined
  }
}

/** A pair has the values of a compound index, and one of these may be a list. */
const isKey = (value: unknown, depth: number): boolean =>
  Array.isArray(value)
    ? depth > 0 && value.every((item) => isKey(item, depth - 1))
    : typeof value === 'string' || typeof value === 'number'

const describeOrder = ({ method, index, reverse }: Order): string =>
  `${method}(${method === 'range' ? '' : quoteIndex(index)})${reverse ? ' with `reverse`' : ''}`

export const wrongCursor = (found: string): TypeError =>
  new TypeError(
    `\`after\` of a range is ${found}: expected the \`cursor\` of an earlier page of the same call, or null for the first page`,
  )
