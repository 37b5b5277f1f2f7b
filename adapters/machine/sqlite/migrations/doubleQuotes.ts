// Many builds of SQLite read "a" as the text 'a' where no column has that name. Those of the drivers do not.
import type { Connection } from '../drivers.ts'
import { messageOf } from '../errors.ts'
import { SCHEMA_VERBS } from '../statements/rules.ts'
import { hasAt, hasOneAt, quote, statementsOf, type Token } from '../statements/tokens.ts'

const NO_COLUMN = /no such column: (?:"(.*)" - should this be .*|(.*))$/s

/** Preparing a pragma would run it. */
const VERBS = ['insert', 'replace', 'update', 'delete', 'select', 'with', ...SCHEMA_VERBS]

const valueOf = (sql: string, { start, end }: Token): string =>
  sql.slice(start + 1, end - 1).replaceAll('""', '"')

const isCandidate = (sql: string, tokens: readonly Token[], at: number): boolean =>
  sql[tokens[at]!.start] === '"' &&
  tokens[at]!.kind === 'quoted' &&
  !hasAt(tokens, at - 1, '.') &&
  !hasOneAt(tokens, at + 1, ['.', '('])

/** The words in double quotes that an error may mean. */
function suspectsOf(sql: string, error = ''): Token[] {
  const [, quoted, name = quoted] = NO_COLUMN.exec(error) ?? []
  if (name === undefined) return []
  const tokens = statementsOf(sql).flat()
  return tokens.filter((token, at) => isCandidate(sql, tokens, at) && valueOf(sql, token) === name)
}

function asTexts(sql: string, tokens: readonly Token[]): string {
  let [text, from] = ['', 0]
  for (const token of tokens) {
    text += `${sql.slice(from, token.start)}'${valueOf(sql, token).replaceAll("'", "''")}'`
    from = token.end
  }
  return text + sql.slice(from)
}

/** Rows of values can name no column. Asking SQLite about each word would take quadratic time. */
function textsInRows(sql: string, tokens: readonly Token[]): Token[] {
  const first = tokens.findIndex((_, at) => hasAt(tokens, at, 'values'))
  const hasColumns = tokens.some((_, at) => hasOneAt(tokens, at, ['select', 'on', 'returning']))
  if (!hasAt(tokens, 0, 'insert') || first < 0 || hasColumns) return []
  return tokens.filter((_, at) => at > first && isCandidate(sql, tokens, at))
}

/** Puts the texts of one statement in single quotes. `errorOf` lets SQLite say which words name no column. */
export function withSingleQuotes(
  statement: string,
  errorOf: (sql: string) => string | undefined,
): string {
  const tokens = statementsOf(statement).flat()
  if (!statement.includes('"') || !hasOneAt(tokens, 0, VERBS)) return statement
  for (let sql = asTexts(statement, textsInRows(statement, tokens)); ;) {
    const error = errorOf(sql)
    const suspects = suspectsOf(sql, error)
    // One word can be a column here and a text there. Where only a name can stand, SQLite reads 'a' as a name.
    const others = (token: Token) => suspects.filter((other) => other !== token)
    const texts = suspects.filter((token) => errorOf(asTexts(sql, others(token))) === error)
    if (texts.length === 0) return sql
    sql = asTexts(sql, texts)
  }
}

/** Gives the error of a word in double quotes its remedy. */
export function adviceOnQuotes(sql: string, error: string): string {
  const [suspect] = suspectsOf(sql, error)
  if (suspect === undefined) return error
  return `no such column: ${sql.slice(suspect.start, suspect.end)}: if it is a text, put it in single quotes`
}

export function errorOfPrepare(connection: Connection, sql: string): string | undefined {
  try {
    connection.prepare(sql)
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/** SQLite looks for the columns of a view or a trigger only in a statement that uses it. */
export function errorOfUse(connection: Connection, create: string): string | undefined {
  connection.exec('savepoint trial')
  try {
    connection.exec(create)
    const newest = 'select type, tbl_name from sqlite_schema order by rowid desc limit 1'
    const [type, name] = connection.prepare(newest).rows([])[0]!
    const table = quote(name)
    if (type === 'view') return errorOfPrepare(connection, `select * from ${table}`)
    const columns = connection.prepare('select name from pragma_table_info(?)').rows([name!])
    const sets = columns.map(([column]) => `${quote(column)} = null`)
    return [
      `insert into ${table} default values`,
      `update ${table} set ${sets.join()}`,
      `delete from ${table}`,
    ]
      .map((use) => errorOfPrepare(connection, use))
      .find((error) => NO_COLUMN.test(error ?? ''))
  } catch (error) {
    return messageOf(error)
  } finally {
    connection.exec('rollback to trial; release trial')
  }
}
