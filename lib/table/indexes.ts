import type { Fields } from './indexNames.ts'
import { compareKeys, toKey, type TreeKey } from './keys.ts'
import { currentTrees, swap, type Tree } from './tree.ts'
import type { Key } from './types.ts'

// An index is a tree from the pair `[value, key]` to the row. In a compound index, the value is a list of keys.

/** Returns `undefined` for a row that is not in the index. */
export function pairOf(fields: Fields, key: TreeKey, row: unknown): TreeKey | undefined {
  if (typeof row !== 'object' || row === null) return undefined
  const value = typeof fields === 'string' ? valueOf(row, fields) : valuesOf(row, fields)
  return value === undefined ? undefined : [value, key]
}

function valueOf(row: object, field: string): Key | undefined {
  if (!Object.hasOwn(row, field)) return undefined
  const value = (row as Readonly<Record<string, unknown>>)[field] ?? undefined
  return value === undefined ? undefined : toKey(value, `the indexed field "${field}" of a row`)
}

function valuesOf(row: object, fields: readonly string[]): TreeKey | undefined {
  const values = fields.map((field) => valueOf(row, field))
  return values.includes(undefined) ? undefined : (values as Key[])
}

/** Changes the index in place. `undefined` stands for no row. */
export function moveInIndex(
  index: Tree,
  fields: Fields,
  key: Key,
  before: unknown,
  after: unknown,
): void {
  const [from, to] = [pairOf(fields, key, before), pairOf(fields, key, after)]
  if (from !== undefined && to !== undefined && compareKeys(from, to) === 0)
    return void swap(index, to, after)
  if (from !== undefined) index.delete(from)
  if (to !== undefined) index.set(to, after)
}

export function buildIndex(rows: Tree, fields: Fields): Tree {
  const entries: [TreeKey, unknown][] = []
  for (const [key, row] of rows.entries()) {
    const pair = pairOf(fields, key, row)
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

/** A step takes a few milliseconds at a million rows. */
export const ROWS_PER_STEP = 256

/** Inserts row by row, because a sort cannot pause. */
export function* buildIndexInSteps(rows: Tree, fields: Fields): Generator<void, Tree> {
  const index = currentTrees().create()
  let count = 0
  for (const [key, row] of rows.entries()) {
    if (count++ % ROWS_PER_STEP === 0) yield
    moveInIndex(index, fields, key as Key, undefined, row)
  }
  return index
}
