import { cursorOf } from './cursors.ts'
import { describe } from './keys.ts'
import { entriesIn } from './ranges.ts'
import { SCAN, withRowKeys, type Scan } from './scans.ts'
import type { Page } from './types.ts'

/**
 * Returns the rows of `range`, `by` or `rangeBy` as plain data, with the cursor for the next page.
 *
 * ```ts
 * const { rows, cursor } = pageOf(orders.by('user', 'ada', { limit: 20, after }))
 * ```
 *
 * Throws `TypeError` for any other iterator, and for a `limit` of 0.
 */
export function pageOf<K, V>(range: IterableIterator<[K, V]>): Page<K, V> {
  const scan = (Object(range) as { readonly [SCAN]?: Scan })[SCAN]
  if (scan === undefined)
    throw new TypeError(
      `the source of a page is ${describe(range)}: expected what range, by or rangeBy returns`,
    )
  const { tree, span, order } = scan
  // An empty first page would have no cursor, and so look like the end.
  if (span.limit === 0) throw new TypeError('`limit` of a page is 0: expected at least 1')
  const entries = [...entriesIn(tree, { ...span, limit: span.limit + 1 })]
  const hasMore = entries.splice(span.limit).length > 0
  return {
    rows: [...withRowKeys(entries.values(), order)] as [K, V][],
    cursor: hasMore ? cursorOf(order, entries.at(-1)![0]) : null,
  }
}
