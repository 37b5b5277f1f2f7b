import { compareKeys, describe, LAST, toKey, type TreeKey } from './keys.ts'
import type { Tree } from './tree.ts'
import type { Key, KeyRange } from './types.ts'

interface Bound {
  readonly key: TreeKey
  readonly isIncluded: boolean
}

/** A checked range, with the narrowest of its bounds at each end. */
export interface Span {
  readonly low: Bound | undefined
  readonly high: Bound | undefined
  readonly reverse: boolean
  readonly limit: number
}

const NAMES = ['gt', 'gte', 'lt', 'lte', 'prefix', 'reverse', 'limit', 'after']

const plainBound = (value: unknown, option: string): TreeKey =>
  toKey(value, `\`${option}\` of a range`)

export function spanOf(range: KeyRange<Key>, toBound = plainBound): Span {
  checkRange(range)
  const { gt, gte, lt, lte, prefix, reverse = false, limit = Infinity } = range
  const bound = (name: string, value: unknown, isIncluded: boolean): Bound[] =>
    value === undefined ? [] : [{ key: toBound(value, name), isIncluded }]
  const start = bound('prefix', prefix, true)
  const end = start.map(({ key }) => ({ key: afterPrefix(key), isIncluded: false }))
  // Of equal bounds the first wins, so those that exclude their key come first.
  const lows = [...bound('gt', gt, false), ...bound('gte', gte, true), ...start]
  const highs = [...bound('lt', lt, false), ...end, ...bound('lte', lte, true)]
  const [low] = lows.sort((a, b) => compareKeys(b.key, a.key))
  const [high] = highs.sort((a, b) => compareKeys(a.key, b.key))
  return { low, high, reverse: Boolean(reverse), limit }
}

function checkRange(range: KeyRange<Key>): void {
  if (typeof range !== 'object' || range === null || Array.isArray(range))
    throw new TypeError(`a range is ${describe(range)}: expected an object, such as { gte, lt }`)
  const unknown = Object.keys(range).find((name) => !NAMES.includes(name))
  if (unknown !== undefined)
    throw new TypeError(`a range has no option "${unknown}": expected ${NAMES.join(', ')}`)
  const { limit = Infinity } = range
  if (limit !== Infinity && !(Number.isInteger(limit) && limit >= 0))
    throw new TypeError(
      `\`limit\` of a range is ${typeof limit === 'number' ? limit : describe(limit)}: expected a whole number from 0 on`,
    )
}

/** Returns the first key after all that begin with the prefix. */
function afterPrefix(prefix: TreeKey): TreeKey {
  if (typeof prefix === 'object') return [...prefix, LAST]
  if (typeof prefix !== 'string')
    throw new TypeError('`prefix` of a range is a number: expected a text or a list')
  let last = prefix.length - 1
  while (prefix[last] === '\uffff') last--
  // The empty list is the first key after all texts.
  return last < 0 ? [] : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1)
}

/** Turns a span of values into one of the pairs `[value, key]` in an index. */
export const inIndex = ({ low, high, ...rest }: Span): Span => ({
  ...rest,
  low: low && { ...low, key: low.isIncluded ? [low.key] : [low.key, LAST] },
  high: high && { ...high, key: high.isIncluded ? [high.key, LAST] : [high.key] },
})

/** Turns a span of row keys into one of the pairs with this value. */
export const inValue = (value: TreeKey, { low, high, reverse, limit }: Span): Span => ({
  low: { key: low ? [value, low.key] : [value], isIncluded: low?.isIncluded ?? true },
  high: { key: [value, high?.key ?? LAST], isIncluded: high?.isIncluded ?? true },
  reverse,
  limit,
})

/** Narrows a span to what follows `last`. It never widens one, because a cursor comes from outside. */
export function beginAfter(span: Span, last: TreeKey | undefined): Span {
  if (last === undefined) return span
  const [side, sign] = span.reverse ? (['high', -1] as const) : (['low', 1] as const)
  const start = span[side]
  if (start !== undefined && sign * compareKeys(last, start.key) < 0) return span
  return { ...span, [side]: { key: last, isIncluded: false } }
}

export function* entriesIn(tree: Tree, span: Span): IterableIterator<[TreeKey, unknown]> {
  const { low, high, reverse } = span
  const [start, end, direction] = reverse ? [high, low, -1] : [low, high, 1]
  let left = span.limit
  for (const entry of reverse ? tree.entriesReversed(start?.key) : tree.entries(start?.key)) {
    if (start?.isIncluded === false && compareKeys(entry[0], start.key) === 0) continue
    const order = end === undefined ? -1 : direction * compareKeys(entry[0], end.key)
    if (order > 0 || (order === 0 && !end!.isIncluded) || left-- === 0) return
    yield entry
  }
}
