import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { hashUnordered, hashValue } from '../../../../lib/protocol/comparison/hashValue.ts'
import type { Connection } from '../drivers.ts'
import { DatabaseDamaged } from '../errors.ts'
import { prepareSafely } from '../libsql/safeText.ts'
import { quote } from '../statements/tokens.ts'
import type { SqlValue } from '../types.ts'

/** SQLite reads a turn's rows before their size is known, so they are few. */
const ROWS_PER_TURN = 32
/** Hashing pauses after this much, so that heartbeats and messages get their turn. */
const BYTES_PER_TURN = 256 * 1024

const TABLES = `
  select name, wr from pragma_table_list
  where schema = 'main' and type in ('table', 'virtual') and name <> '_rxraft' and name not glob 'sqlite_*'`

/** Hashes the rows of all tables. The bytes of equal databases differ, and so do the tables behind a full-text index. */
export async function hashDatabase(
  connection: Connection,
  pause: () => Promise<void> = setImmediate,
): Promise<number> {
  const tables: unknown[] = []
  for (const [name, isWithoutRowid] of connection.prepare(TABLES).rows([])) {
    const primary = connection.prepare('select name from pragma_table_info(?) where pk order by pk')
    const keys = isWithoutRowid ? primary.rows([name!]).flat().map(quote) : ['_rowid_']
    tables.push([name, await hashTable(connection, quote(name), keys, pause)])
  }
  return hashUnordered(tables)
}

async function hashTable(
  connection: Connection,
  table: string,
  keys: readonly string[],
  pause: () => Promise<void>,
): Promise<number> {
  const key = keys.join()
  const page = (where: string) =>
    prepareSafely(connection, `select ${key}, * from ${table} ${where} order by ${key} limit ?`)
  const next = page(`where (${key}) > (${keys.map(() => '?').join()})`)
  let sum = 0
  let earlier: readonly SqlValue[] = []
  for (let turn = 1, read = page('').rows([1]); read.length > 0; turn++) {
    const { rows, nextLimit } = oneTurnOf(read)
    for (const row of rows) sum = (sum + hashValue(row.slice(keys.length))) >>> 0
    await pause()
    const last = rows.at(-1)!.slice(0, keys.length)
    // A damaged key can lead back to rows before it, again and again.
    if (isDeepStrictEqual(last, earlier))
      throw new DatabaseDamaged(`the rows of ${table} are out of order`)
    if ((turn & (turn - 1)) === 0) earlier = last
    read = next.rows([...last, nextLimit])
  }
  return sum
}

/** The first rows that fill a turn. Their number is the best guess of how many the next turn needs. */
function oneTurnOf(read: readonly SqlValue[][]): {
  rows: readonly SqlValue[][]
  nextLimit: number
} {
  let bytes = 0
  for (const [i, row] of read.entries()) {
    for (const value of row) bytes += sizeOf(value)
    if (bytes >= BYTES_PER_TURN) return { rows: read.slice(0, i + 1), nextLimit: i + 1 }
  }
  return { rows: read, nextLimit: Math.min(2 * read.length, ROWS_PER_TURN) }
}

const sizeOf = (value: SqlValue): number =>
  typeof value === 'string' ? value.length : ArrayBuffer.isView(value) ? value.byteLength : 0
