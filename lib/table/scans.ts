// Turns the arguments of `range`, `by` and `rangeBy` into a part of a tree.
import { readCursor, wrongCursor, type Order } from './cursors.ts'
import { fieldsOf, quoteIndex } from './indexNames.ts'
import { compareKeys, describe, LAST, toKey, type TreeKey } from './keys.ts'
import { beginAfter, entriesIn, inIndex, inValue, spanOf, type Span } from './ranges.ts'
import type { Tree } from './tree.ts'
import type { Key, KeyRange } from './types.ts'

type Entries = IterableIterator<[TreeKey, unknown]>

export interface Scan {
  readonly tree: Tree
  readonly span: Span
  readonly order: Order
}

/** An iterator has its scan here, for `pageOf` of any copy of the package. */
export const SCAN: unique symbol = Symbol.for('rxraft.table.scan')

export function scanKeys(tree: Tree, range: KeyRange<Key>): Entries {
  const span = spanOf(range)
  const order: Order = { method: 'range', index: '', reverse: span.reverse }
  const last = lastOf(range, order)
  if (last !== undefined) checkPrefix(last, spanOf({ prefix: range.prefix }))
  return iterate({ tree, order, span: beginAfter(span, last) })
}

export function scanValue(tree: Tree, index: string, given: unknown, range: KeyRange<Key>) {
  const [fields, name] = [fieldsOf(index), `the value for the index ${quoteIndex(index)}`]
  const value =
    typeof fields === 'string'
      ? toKey(given, name)
      : toValues(given, name, fields.length, fields.length)
  const span = inValue(value, spanOf(range))
  const order: Order = { method: 'by', index, reverse: span.reverse }
  const last = lastOf(range, order) as readonly [TreeKey, TreeKey] | undefined
  if (last !== undefined) {
    if (compareKeys(last[0], value) !== 0) throw wrongCursor('a cursor of another value')
    checkPrefix(last[1], spanOf({ prefix: range.prefix }))
  }
  return iterate({ tree, order, span: beginAfter(span, last) })
}

export function scanValues(tree: Tree, index: string, range: KeyRange<Key>): Entries {
  const fields = fieldsOf(index)
  const toBound = typeof fields === 'string' ? undefined : compoundBound(fields.length)
  const span = inIndex(spanOf(range, toBound))
  const order: Order = { method: 'rangeBy', index, reverse: span.reverse }
  const last = lastOf(range, order) as readonly [TreeKey, TreeKey] | undefined
  if (last !== undefined) checkPrefix(last[0], spanOf({ prefix: range.prefix }, toBound))
  return iterate({ tree, order, span: beginAfter(span, last) })
}

const lastOf = ({ after }: KeyRange<Key>, order: Order): TreeKey | undefined =>
  after === undefined || after === null ? undefined : readCursor(after, order)

/** Other bounds may move between pages, as `lte: now` does. */
function checkPrefix(last: TreeKey, { low, high }: Span): void {
  if (low === undefined || high === undefined) return
  if (compareKeys(last, low.key) < 0 || compareKeys(last, high.key) >= 0)
    throw wrongCursor('a cursor of another `prefix`')
}

/** A bound with fewer values compares only its own fields, so `lte: ['ada']` includes all rows of ada. */
const compoundBound =
  (count: number) =>
  (given: unknown, option: string): TreeKey => {
    const values = toValues(given, `\`${option}\` of a range`, 0, count)
    return option === 'gt' || option === 'lte' ? [...values, LAST] : values
  }

function toValues(given: unknown, name: string, least: number, most: number): readonly Key[] {
  if (Array.isArray(given) && given.length >= least && given.length <= most)
    return Array.from(given as unknown[], (item) => toKey(item, `an item of ${name}`))
  const found = Array.isArray(given) ? `a list of ${given.length}` : describe(given)
  const expected =
    least === most
      ? `${most} values, one for each field. For fewer, use rangeBy with \`prefix\``
      : `at most ${most} values, in the order of the fields`
  throw new TypeError(`${name} is ${found}: expected a list of ${expected}`)
}

function iterate(scan: Scan): Entries {
  const entries = entriesIn(scan.tree, scan.span)
  const rows: Entries & { [SCAN]?: Scan } = withRowKeys(entries, scan.order)
  rows[SCAN] = scan
  return rows
}

/** Replaces the pairs of an index with the keys of their rows. */
export const withRowKeys = (entries: Entries, { method }: Order): Entries =>
  method === 'range' ? entries : fromPairs(entries)

function* fromPairs(entries: Entries): Entries {
  for (const [pair, row] of entries) yield [(pair as readonly TreeKey[])[1]!, row]
}
