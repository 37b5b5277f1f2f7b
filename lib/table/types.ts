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

/** The fields of a compound index, which orders rows by the first field, then by the second, and so on. */
export type IndexFields<V> = readonly [IndexField<V>, IndexField<V>, ...IndexField<V>[]]

/** A value for each field of a compound index. */
export type IndexValues<V, F extends readonly unknown[]> = {
  readonly [I in keyof F]: IndexValue<V, F[I]>
}

/** What `Table.empty` and `Table.from` take. */
export interface TableOptions<V> {
  /** The fields by which `by` and `rangeBy` find rows. A list of fields is one compound index. Default: none. */
  readonly indexes?: readonly (IndexField<V> | IndexFields<V>)[]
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
  /** The `cursor` of the page before: see `pageOf`. Default, and with `null`: the first page. */
  readonly after?: string | null | undefined
}

/** A list, or its first items. */
type Leading<T> = T extends readonly [...infer First, unknown] ? Readonly<T> | Leading<First> : T

/** A part of a compound index. A bound has values for the first fields or for all, and compares only those. */
export interface CompoundRange<Values> extends Pick<KeyRange<Key>, 'reverse' | 'limit' | 'after'> {
  /** Greater than these values. */
  readonly gt?: Leading<Values> | undefined
  /** Greater than these values, or equal. */
  readonly gte?: Leading<Values> | undefined
  /** Less than these values. */
  readonly lt?: Leading<Values> | undefined
  /** Less than these values, or equal. */
  readonly lte?: Leading<Values> | undefined
  /** Rows whose first fields have exactly these values. */
  readonly prefix?: Leading<Values> | undefined
}

/** What `pageOf` returns. */
export interface Page<K, V> {
  /** The pairs of key and row. */
  readonly rows: [K, V][]
  /** Give it as `after` to get the next page. It is safe in JSON and in a URL, and `null` on the last page. */
  readonly cursor: string | null
}

/** A row that differs between two tables. */
export interface RowChange<K, V> {
  readonly key: K
  /** `undefined` for a new row. */
  readonly before: V | undefined
  /** `undefined` for a removed row. */
  readonly after: V | undefined
}
