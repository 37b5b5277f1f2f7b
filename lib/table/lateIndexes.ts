// A read can build a late index on one server alone. So it shows in no snapshot, and makes no change fail.
import { buildIndex, moveInIndex } from './indexes.ts'
import { fieldsOf, MAX_INDEXES, type Fields } from './indexNames.ts'
import type { Tree } from './tree.ts'
import type { Key } from './types.ts'

/** An index that a restored table has built at its first use, because the code may have gained it since the snapshot. */
export interface LateIndex {
  readonly name: string
  readonly fields: Fields
  readonly tree: Tree
}

/** Returns the indexes with this one among them. The oldest makes way, because a caller may choose the names. */
export function withLateIndex(
  late: readonly LateIndex[],
  rows: Tree,
  name: string,
): readonly LateIndex[] {
  if (late.some((index) => index.name === name)) return late
  const fields = fieldsOf(name)
  return [...late, { name, fields, tree: buildIndex(rows, fields) }].slice(-MAX_INDEXES)
}

/** Returns changed copies. Drops an index that cannot take the row, so that its next use throws. */
export function moveInLateIndexes(
  late: readonly LateIndex[],
  key: Key,
  before: unknown,
  after: unknown,
): readonly LateIndex[] {
  return late.flatMap((index) => {
    const tree = index.tree.clone()
    try {
      moveInIndex(tree, index.fields, key, before, after)
    } catch {
      return []
    }
    return { ...index, tree }
  })
}
