// libsql aborts the process when a result has a text that is invalid UTF-8. So texts beyond ASCII leave it as hex digits.
import type { Connection, Statement } from '../drivers.ts'
import { argumentsAt, hasAt, quote, statementsOf, type Token } from '../statements/tokens.ts'
import type { SqlValue } from '../types.ts'

const MARK = '§'

const escaped = (value: string): string =>
  `iif(typeof(${value}) = 'text' and (${value}) glob '*[^\x01-\x7f]*', '${MARK}' || hex(${value}), ${value})`

function unescaped(value: SqlValue): SqlValue {
  if (typeof value !== 'string' || !value.startsWith(MARK)) return value
  return Buffer.from(value.slice(1), 'hex').toString().split('\0', 1)[0]!
}

/** Prepares a statement whose results can have any bytes. */
export function prepareSafely(connection: Connection, sql: string): Statement {
  const plain = connection.prepare(sql)
  if (!connection.abortsOnInvalidText || plain.columns().length === 0) return plain
  try {
    // SQLite itself makes valid UTF-8 of a database in UTF-16.
    if (connection.prepare('pragma encoding').rows([])[0]![0] !== 'UTF-8') return plain
    const safe = connection.prepare(rewritten(sql, plain.columns()))
    return { ...plain, rows: (values) => safe.rows(values).map((row) => row.map(unescaped)) }
  } catch {
    // A statement can be too deep to wrap, or have columns without being a query.
    return plain
  }
}

function rewritten(sql: string, columns: readonly string[]): string {
  const tokens = statementsOf(sql)[0]!
  const at = tokens.findIndex((_, i) => hasAt(tokens, i, 'returning'))
  if (at < 0) {
    const names = columns.map((_, i) => `c${i}`)
    // With an offset, SQLite computes each value once.
    return `with _rxraft_rows (${names.join()}) as (select * from (${sql}) limit -1 offset 0)
      select ${names.map(escaped).join()} from _rxraft_rows`
  }
  const items = argumentsAt(tokens, at - 1)
  const stars = items.filter((item) => hasAt(item, 0, '*')).length
  const width = (columns.length - items.length) / stars + 1
  const parameters = tokens.filter(({ kind }) => kind === 'parameter')
  // An expression is repeated, so its parameters need numbers.
  const written = (token: Token, i: number, item: readonly Token[]): string =>
    sql.slice(item[i - 1]?.end ?? token.start, token.end) +
    (token.kind === 'parameter' ? String(parameters.indexOf(token) + 1) : '')
  const values: string[] = []
  for (const item of items) {
    if (hasAt(item, 0, '*'))
      values.push(...columns.slice(values.length, values.length + width).map(quote))
    else values.push(withoutAlias(item, columns[values.length]!).map(written).join(''))
  }
  return `${sql.slice(0, tokens[at]!.end)} ${values.map(escaped).join()}`
}

function withoutAlias(item: readonly Token[], column: string): readonly Token[] {
  const before = item.length - 2
  if (hasAt(item, before, 'as')) return item.slice(0, -2)
  const hasAlias =
    before >= 0 && !hasAt(item, before, '.') && item.at(-1)!.text === column.toLowerCase()
  return hasAlias ? item.slice(0, -1) : item
}
