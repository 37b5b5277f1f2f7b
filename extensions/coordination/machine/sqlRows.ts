// The encoded rows of coordination in one table of SQLite.
import type { Database } from 'rxraft/machine/sqlite'

/** Sorts behind every character that begins a part of a key. */
const END = '~'

/** The numbers of rows for which there is a statement. */
const SIZES = [64, 16, 4, 1]

const bySize = (part: string, sqlOf: (list: string) => string) =>
  SIZES.map((size) => ({ size, sql: sqlOf(Array<string>(size).fill(part).join()) }))

export const statementsFor = (table: string) => ({
  get: `select value from ${table} where key = ?`,
  set: `insert or replace into ${table} values (?, ?)`,
  delete: `delete from ${table} where key = ?`,
  // SQLite would compile the statement again for each value of a bare parameter as limit.
  scan: `select value from ${table} where key >= ? and key < ? order by key limit ? + 0`,
  scanWithout: `select value from ${table} where key >= ? and key < ? and key != ? order by key limit ? + 0`,
  page: `select value from ${table} where key >= ? and key < ? order by key limit ? + 0 offset ? + 0`,
  pageFromEnd: `select value from ${table} where key >= ? and key < ? order by key desc limit ? + 0 offset ? + 0`,
  setAll: bySize(
    '(?, ?)',
    (rows) =>
      `insert into ${table} values ${rows} on conflict (key) do update set value = excluded.value`,
  ),
  deleteAll: bySize('?', (keys) => `delete from ${table} where key in (${keys})`),
})

export type Statements = ReturnType<typeof statementsFor>

type Value = string | number | Uint8Array

/** Runs one statement for each call. */
export class SqlRows {
  constructor(
    protected readonly db: Database,
    protected readonly sql: Statements,
  ) {}

  get(key: string): Uint8Array | undefined {
    return this.select(this.sql.get, key)[0]
  }

  /** Without a value, deletes the row. */
  write(key: string, value?: Uint8Array): void {
    if (value === undefined) this.db.run(this.sql.delete, key)
    else this.db.run(this.sql.set, key, value)
  }

  scan(prefix: string, from: string, limit: number): Uint8Array[] {
    return this.select(this.sql.scan, from, prefix + END, limit)
  }

  range(from: string, to: string, limit: number): Uint8Array[] {
    return this.select(this.sql.scan, from, to, limit)
  }

  page(prefix: string, limit: number, offset: number, isFromEnd: boolean): Uint8Array[] {
    return this.select(
      isFromEnd ? this.sql.pageFromEnd : this.sql.page,
      prefix,
      prefix + END,
      limit,
      offset,
    )
  }

  protected select(sql: string, ...values: Value[]): Uint8Array[] {
    return this.db.all<{ value: Uint8Array }>(sql, ...values).map(({ value }) => value)
  }
}

/** The number of sorted keys before `key`. SQLite has another order, but both keep the keys of a prefix together. */
function placeOf(keys: readonly string[], key: string): number {
  let low = 0
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1
    if (keys[middle]! < key) low = middle + 1
    else high = middle
  }
  return low
}

const MAX_HELD_ROWS = 256
const MAX_HELD_BYTES = 256 * 1024

/** Writes only the last value of a key, and many rows in one statement: each statement copies the pages that it changes. */
export class BufferedRows extends SqlRows {
  readonly #held = new Map<string, Uint8Array | undefined>()
  #sortedKeys: string[] = []
  #bytes = 0
  /** Most commands read the same counters, queue and session. */
  #lastRead: readonly [key: string, value: Uint8Array | undefined] | undefined

  override get(key: string): Uint8Array | undefined {
    if (this.#held.has(key)) return this.#held.get(key)
    if (this.#lastRead?.[0] !== key) this.#lastRead = [key, super.get(key)]
    return this.#lastRead[1]
  }

  override write(key: string, value?: Uint8Array): void {
    if (!this.#held.has(key)) this.#sortedKeys.splice(placeOf(this.#sortedKeys, key), 0, key)
    this.#held.set(key, value)
    this.#bytes += value?.length ?? 0
    if (this.#held.size >= MAX_HELD_ROWS || this.#bytes >= MAX_HELD_BYTES) this.flush()
  }

  override scan(prefix: string, from: string, limit: number): Uint8Array[] {
    const sorted = this.#sortedKeys
    const keys = sorted.slice(placeOf(sorted, prefix), placeOf(sorted, prefix + END))
    // Each finished job with a key deletes one row, and then looks for the next.
    if (keys.length === 1 && this.#held.get(keys[0]!) === undefined)
      return this.select(this.sql.scanWithout, from, prefix + END, keys[0]!, limit)
    if (keys.length > 0) this.flush()
    return super.scan(prefix, from, limit)
  }

  override range(from: string, to: string, limit: number): Uint8Array[] {
    this.flush()
    return super.range(from, to, limit)
  }

  override page(...range: Parameters<SqlRows['page']>): Uint8Array[] {
    this.flush()
    return super.page(...range)
  }

  flush(): void {
    if (this.#held.size === 0) return
    const [deleted, pairs]: [Value[], Value[]] = [[], []]
    for (const key of this.#sortedKeys) {
      const value = this.#held.get(key)
      if (value === undefined) deleted.push(key)
      else pairs.push(key, value)
    }
    this.#runAll(this.sql.deleteAll, deleted, 1)
    this.#runAll(this.sql.setAll, pairs, 2)
    this.#held.clear()
    this.#sortedKeys = []
    this.#bytes = 0
    this.#lastRead = undefined
  }

  #runAll(statements: Statements['setAll'], values: Value[], perRow: number): void {
    for (const { size, sql } of statements)
      while (values.length >= size * perRow) this.db.run(sql, ...values.splice(0, size * perRow))
  }
}
