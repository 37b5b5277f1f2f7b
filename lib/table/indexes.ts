import { compareKeys, describe, toKey, type TreeKey } from './keys.ts'
import { currentTrees, type Tree } from './tree.ts'
import type { Key } from './types.ts'

// An index is a tree from the pair `[value, key]` to the row.

/** Each one costs as much as the table itself. */
const MAX_INDEXES = 32

/** Returns the fields in one order, so that equal tables look alike. */
export function toIndexFields(fields: unknown): readonly string[] {
  const wrong = (found: string): TypeError =>
    new TypeError(`\`indexes\` of a table is ${found}: expected a list of names of fields`)
  if (!Array.isArray(fields)) throw wrong(describe(fields))
  for (const field of fields as unknown[]) {
    if (typeof field !== 'string') throw wrong(`a list with ${describe(field)}`)
    // A path would find no row, in silence.
    if (field.includes('.')) throw wrong(`a list with the path "${field}"`)
  }
  if (fields.length > MAX_INDEXES)
    throw new TypeError(`a table has ${fields.length} indexes: expected at most ${MAX_INDEXES}`)
  return Object.freeze([...new Set(fields as string[])].sort())
}

export function unknownIndex(field: unknown, fields: readonly string[]): TypeError {
  const known = fields.length === 0 ? 'it has none' : `it has ${fields.join(', ')}`
  return new TypeError(
    `the table has no index "${String(field)}": ${known}. Name it in \`indexes\`: of Table.empty in a new cluster, or of Table.from in an upgrade`,
  )
}

/** Returns `undefined` for a row that is not in the index. */
function pairOf(field: string, key: TreeKey, row: unknown): TreeKey | undefined {
  if (typeof row !== 'object' || row === null || !Object.hasOwn(row, field)) return undefined
  const value = (row as Readonly<Record<string, unknown>>)[field] ?? undefined
  if (value === undefined) return undefined
  return [toKey(value, `the indexed field "${field}" of a row`), key]
}

/** Changes the index in place. `undefined` stands for no row. */
export function moveInIndex(
  index: Tree,
  field: string,
  key: Key,
  before: unknown,
  after: unknown,
): void {
  const [from, to] = [pairOf(field, key, before), pairOf(field, key, after)]
  if (from !== undefined && (to === undefined || compareKeys(from, to) !== 0)) index.delete(from)
  if (to !== undefined) index.set(to, after)
}

export function buildIndex(rows: Tree, field: string): Tree {
  const entries: [TreeKey, unknown][] = []
  for (const [key, row] of rows.entries()) {
    const pair = pairOf(field, key, row)
    if (pair !== undefined) entries.push([pair, row])
  }
  entries.sort((a, b) => compareKeys(a[0], b[0]))
  const trees = currentTrees()
  return trees.append(
    trees.create(),
    entries.map(([pair]) => pair),
    entries.map(([, row]) => row),
  )
}

export function* withRowKeys(
  entries: Iterable<[TreeKey, unknown]>,
): IterableIterator<[TreeKey, unknown]> {
  for (const [pair, row] of entries) yield [(pair as readonly TreeKey[])[1]!, row]
}
