// The only file of tables that loads `sorted-btree`. No entry point but `rxraft/table` may import it.
import sortedBtree from 'sorted-btree'
import sortedBtreeDiff from 'sorted-btree/extended/diffAgainst.js'
import { isTable, TABLE } from '../../lib/support/tableMark.ts'
import { compareKeys, type TreeKey } from './keys.ts'
import type { TableInternals } from './table.ts'
import { keysBetween } from './trail.ts'
import type { Tree } from './tree.ts'
import type { RowChange } from './types.ts'

// The package is CommonJS: Node.js gives its exports as the default, and bundlers give the value.
const unwrap = <T>(imported: T): T => (imported as { default?: T }).default ?? imported
const [BTree, diffAgainst] = [unwrap(sortedBtree), unwrap(sortedBtreeDiff)]

export const createBtree = <V>(): Tree<V> => new BTree<TreeKey, V>(undefined, compareKeys)

type Change = RowChange<TreeKey, unknown>

/**
 * Returns the rows that may differ between two tables, in order, at a cost that follows their number. Returns
 * `undefined` for anything but two tables, and if it would have to compare more than `limit` rows.
 */
export function fewChanges(
  before: unknown,
  after: unknown,
  limit: number,
): readonly Change[] | undefined {
  if (!isTable(before) || !isTable(after)) return undefined
  const [old, next] = [before[TABLE] as TableInternals, after[TABLE] as TableInternals]
  const keys = keysBetween(old.trail, next.trail)
  if (keys !== undefined)
    return keys.map((key) => ({ key, before: old.tree.get(key), after: next.tree.get(key) }))
  return isBtree(old.tree) && isBtree(next.tree) ? diff(old.tree, next.tree, limit) : undefined
}

type Btree = sortedBtree<TreeKey, unknown>

/** The tree may come from another copy of the library. */
const isBtree = (tree: Tree): tree is Btree => 'greedyClone' in tree

/** Skips the nodes that the trees share. */
function diff(old: Btree, next: Btree, limit: number): readonly Change[] | undefined {
  const changes: Change[] = []
  const add = (key: TreeKey, before: unknown, after: unknown) =>
    changes.push({ key, before, after }) > limit ? { break: true } : undefined
  const isCut = diffAgainst(
    old,
    next,
    (key, row) => add(key, row, undefined),
    (key, row) => add(key, undefined, row),
    add,
  )
  return isCut === true ? undefined : changes.reverse()
}
