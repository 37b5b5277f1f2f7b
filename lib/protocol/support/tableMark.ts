/** A registered symbol, so that each copy of the package knows the tables of the others. */
export const TABLE: unique symbol = Symbol.for('rxraft.table')

/** What a node needs of a table to compare it. */
export interface TableHashes {
  /** The sum of the hashes of all rows, which each change keeps up to date. */
  readonly sum: number
  /** Hashes each row anew. */
  readonly ofRows: () => Iterable<number>
}

export interface MarkedTable extends ReadonlyMap<unknown, unknown> {
  readonly [TABLE]: TableHashes
  readonly indexes: readonly string[]
}

export const isTable = (value: unknown): value is MarkedTable =>
  typeof value === 'object' && value !== null && TABLE in value
