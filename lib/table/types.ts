/**
 * A text, a number, or a list of those. Numbers come before texts, and texts before lists. Texts are in the order of
 * `<`, without a locale. Lists are compared item by item.
 */
export type Key = string | number | readonly (string | number)[]

/** The fields of a row that can have an index. A row with `undefined` or `null` there is not in that index. */
export type IndexField<V> = V extends object
  ? { [F in keyof V & string]-?: NonNullable<V[F]> extends Key ? F : never }[keyof V & string]
  : never

/** What the index of a field is ordered by. */
export type IndexValue<V, F> = V extends object ? Extract<V[F & keyof V], Key> : never

/** What `Table.empty` and `Table.from` take. */
export interface TableOptions<V> {
  /** The fields by which `by` and `rangeBy` find rows. Default: none. */
  readonly indexes?: readonly IndexField<V>[]
}

/** A part of a table or an index. Each bound that you give narrows it. */
export interface KeyRange<K extends Key> {
  /** Greater than this. */
  readonly gt?: K | undefined
  /** Greater than this, or equal. */
  readonly gte?: K | undefined
  /** Less than this. */
  readonly lt?: K | undefined
  /** Less than this, or equal. */
  readonly lte?: K | undefined
  /** Texts that begin with this text, or lists that begin with these items. */
  readonly prefix?:
    (K extends string ? string : K extends readonly (infer I)[] ? readonly I[] : never) | undefined
  /** Begins at the high end. Default: `false`. */
  readonly reverse?: boolean | undefined
  /** The most rows. Default: all. */
  readonly limit?: number | undefined
}

/** A row that differs between two tables. */
export interface RowChange<K, V> {
  readonly key: K
  /** `undefined` for a new row. */
  readonly before: V | undefined
  /** `undefined` for a removed row. */
  readonly after: V | undefined
}
