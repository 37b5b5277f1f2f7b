import { TABLE, type Sums, type TableHashes } from '../protocol/support/tableMark.ts'
import { buildIndex, moveInIndex, toIndexFields, unknownIndex, withRowKeys } from './indexes.ts'
import { compareKeys, toKey, type TreeKey } from './keys.ts'
import { entriesIn, inIndex, spanOf } from './ranges.ts'
import { addSums, admitRow, NO_SUMS } from './rows.ts'
import { extendTrail, newTrail, type Trail } from './trail.ts'
import { currentTrees, type Tree } from './tree.ts'
import type { Key, KeyRange } from './types.ts'

type Entries = IterableIterator<[TreeKey, unknown]>

/** What a table has behind its mark. */
export interface TableInternals extends TableHashes {
  readonly tree: Tree
  readonly trail: Trail
}

/** Rows that `console.log` shows. */
const SHOWN_ROWS = 100

/** Assertions compare and show own fields. So a table has its rows in one, whatever the shape of its tree. */
const ROWS = {
  enumerable: true,
  get(this: Table) {
    return [...this]
  },
}

/** Implements the interface of the same name, which has the types and the doc comments. */
class Table {
  readonly indexes: readonly string[]
  readonly #rows: Tree
  #sums: Sums
  readonly #trail: Trail
  /** One for each of `indexes`. A table that arrives whole builds them at their first use. */
  #indexTrees: readonly Tree[] | undefined

  constructor(
    indexes: readonly string[],
    rows: Tree,
    sums: Sums,
    trees?: readonly Tree[],
    trail = newTrail(),
  ) {
    this.indexes = indexes
    this.#rows = rows
    this.#sums = sums
    this.#trail = trail
    this.#indexTrees = trees
    Object.defineProperty(this, 'rows', ROWS)
  }

  get size(): number {
    return this.#rows.size
  }

  get(key: unknown): unknown {
    return this.#rows.get(toKey(key))
  }

  has(key: unknown): boolean {
    return this.get(key) !== undefined
  }

  with(given: unknown, row: unknown): Table {
    const key = toKey(given)
    const sums = admitRow(key, row)
    const before = this.#rows.get(key)
    return Object.is(before, row) ? this : this.#cloneFor(key).#change(key, before, row, sums)
  }

  without(given: unknown): Table {
    const key = toKey(given)
    const before = this.#rows.get(key)
    return before === undefined
      ? this
      : this.#cloneFor(key).#change(key, before, undefined, NO_SUMS)
  }

  range(range: KeyRange<Key> = {}): Entries {
    return entriesIn(this.#rows, spanOf(range))
  }

  by(field: string, given: unknown): Entries {
    const value = toKey(given, `the value for the index "${field}"`)
    return this.rangeBy(field, { gte: value, lte: value })
  }

  rangeBy(field: string, range: KeyRange<Key> = {}): Entries {
    const at = this.indexes.indexOf(field)
    if (at < 0) throw unknownIndex(field, this.indexes)
    return withRowKeys(entriesIn(this.#builtIndexes()[at]!, inIndex(spanOf(range))))
  }

  *entries(): Entries {
    yield* this.#rows.entries()
  }

  *keys(): IterableIterator<TreeKey> {
    for (const [key] of this.#rows.entries()) yield key
  }

  *values(): IterableIterator<unknown> {
    for (const [, row] of this.#rows.entries()) yield row
  }

  forEach(visit: (row: unknown, key: TreeKey, table: this) => void, self?: unknown): void {
    for (const [key, row] of this.#rows.entries()) visit.call(self, row, key, this)
  }

  [Symbol.iterator](): Entries {
    return this.entries()
  }

  get [Symbol.toStringTag](): string {
    return 'Table'
  }

  get [TABLE](): TableInternals {
    const tree = this.#rows
    const { sum, dataSum } = this.#sums
    return { tree, trail: this.#trail, sum, dataSum, ofRows: (kind) => hashesOf(tree, kind) }
  }

  [Symbol.for('nodejs.util.inspect.custom')](
    depth: number | null,
    options: object,
    inspect: (value: unknown, options: object) => string,
  ): string {
    if (depth !== null && depth < 0) return '[Table]'
    const shown = inspect(new Map(this.range({ limit: SHOWN_ROWS })), { ...options, depth })
    const more = this.size > SHOWN_ROWS ? ` and ${this.size - SHOWN_ROWS} more rows` : ''
    return shown.replace(/^Map\(\d+\)/, `Table(${this.size})`) + more
  }

  #builtIndexes(): readonly Tree[] {
    return (this.#indexTrees ??= this.indexes.map((field) => buildIndex(this.#rows, field)))
  }

  #cloneFor(key: Key): Table {
    const trail = extendTrail(this.#trail, key)
    const trees = this.#builtIndexes().map((index) => index.clone())
    return new Table(this.indexes, this.#rows.clone(), this.#sums, trees, trail)
  }

  /** Changes a clone in place. If it throws, no one has seen that clone. */
  #change(key: Key, before: unknown, after: unknown, sums: Sums): this {
    for (let i = 0; i < this.indexes.length; i++)
      moveInIndex(this.#indexTrees![i]!, this.indexes[i]!, key, before, after)
    if (after === undefined) this.#rows.delete(key)
    else this.#rows.set(key, after)
    const added = addSums(this.#sums, sums)
    this.#sums = before === undefined ? added : addSums(added, admitRow(key, before), -1)
    return this
  }
}

function* hashesOf(rows: Tree, kind: keyof Sums = 'sum'): Generator<number> {
  for (const [key, row] of rows.entries()) yield admitRow(key as Key, row)[kind]
}

/** Returns a table with these rows. Of equal keys the last counts. */
export function tableOf(indexes: unknown, entries: Iterable<readonly [unknown, unknown]>): Table {
  const fields = toIndexFields(indexes)
  const rows = currentTrees().create()
  for (const [key, row] of entries) rows.set(toKey(key), row)
  let sums = NO_SUMS
  for (const [key, row] of rows.entries()) sums = addSums(sums, admitRow(key as Key, row))
  const trees = fields.map((field) => buildIndex(rows, field))
  return new Table(fields, rows, sums, trees)
}

/** Collects rows that come in the order of their keys. It copies nothing, because no table has its trees yet. */
export class TableLoader {
  readonly #indexes: readonly string[]
  readonly #trees = currentTrees()
  #rows = this.#trees.create()
  readonly #indexTrees: readonly Tree[] | undefined
  #sums = NO_SUMS
  #last: Key | undefined
  #table: Table | undefined

  /** With `isLazy`, the table builds its indexes at their first use, in one step. */
  constructor(indexes: unknown, isLazy = false) {
    this.#indexes = toIndexFields(indexes)
    this.#indexTrees = isLazy ? undefined : this.#indexes.map(() => this.#trees.create())
  }

  /** Takes keys and rows in turns, from the position `from` on. */
  add(parts: readonly unknown[], from: number): this {
    if (this.#table !== undefined) throw new TypeError('a table gets rows after its end')
    const [keys, rows]: [Key[], unknown[]] = [[], []]
    for (let i = from; i < parts.length; i += 2) {
      keys.push(this.#admit(toKey(parts[i]), parts[i + 1]))
      rows.push(parts[i + 1])
    }
    this.#rows = this.#trees.append(this.#rows, keys, rows)
    return this
  }

  finish(): Table {
    return (this.#table ??= new Table(this.#indexes, this.#rows, this.#sums, this.#indexTrees))
  }

  /** Checks a row, adds it to the sum and the indexes, and returns its key. */
  #admit(key: Key, row: unknown): Key {
    if (this.#last !== undefined && compareKeys(this.#last, key) >= 0)
      throw new TypeError('the keys of a table are not in order')
    this.#last = key
    this.#sums = addSums(this.#sums, admitRow(key, row))
    for (let i = 0; i < (this.#indexTrees?.length ?? 0); i++)
      moveInIndex(this.#indexTrees![i]!, this.#indexes[i]!, key, undefined, row)
    return key
  }
}

/** Makes a table of its indexes, and then its keys and rows in turns. The cost follows the number of parts alone. */
export const tableOfParts = (parts: readonly unknown[]): Table =>
  new TableLoader(parts[0], true).add(parts, 1).finish()
