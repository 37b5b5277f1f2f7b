// Tells damage from the other findings of SQLite's own check, which a command can cause on all servers.
import { StorageError } from '../../../../lib/protocol/errors.ts'
import type { Connection } from '../drivers.ts'
import { hasAt, statementsOf, type Token } from '../statements/tokens.ts'

export const INTEGRITY_CHECK = 'pragma integrity_check(100)'

/** Each index, its definition, and whether it has or may use a generated column. */
export const INDEXES = `
  select list.name, (select sql from sqlite_schema where name = list.name) as sql, exists (
    select 1 from pragma_index_info(list.name) part, pragma_table_xinfo(t.name) col
    where col.hidden and (part.cid in (-2, col.cid) or list.partial)) as generated
  from sqlite_schema t, pragma_index_list(t.name) list where t.type = 'table'`

interface Index {
  readonly name: string
  readonly sql: string | null
  readonly generated: number
}

/** The functions and keywords before a bracket whose results no version of SQLite has changed. */
const STABLE = `abs coalesce ifnull length lower ltrim nullif rtrim substr trim upper
  and in is not or where`.split(/\s+/)

/** Another index can disagree with its table after an upgrade of SQLite, on all servers. */
function isStable({ sql, generated }: Index): boolean {
  const [tokens = []] = statementsOf(sql ?? '')
  const start = tokens.findIndex((_, at) => hasAt(tokens, at, '('))
  const isFragile = ({ kind, text }: Token, at: number): boolean =>
    at > start && kind !== 'symbol' && hasAt(tokens, at + 1, '(') && !STABLE.includes(text)
  return !generated && !tokens.some(isFragile)
}

const UNREADABLE = /malformed|not a database/
/** The schema names something that only the machine's own connection has. */
const UNKNOWN_NAME = /no such|unknown function|unsafe use/

/** Rows, or the message of an error. */
type Reply = readonly object[] | string

const textsOf = (rows: readonly object[]): string[] =>
  rows.map((row) => String(Object.values(row)[0]))

export async function findingIn(
  reply: Reply,
  listIndexes: () => Promise<Reply>,
): Promise<string | undefined> {
  if (typeof reply === 'string') return findingInError(reply)
  const findings = textsOf(reply).filter((text) => text !== 'ok')
  const indexes = findings.length === 0 || findings.some(isAboutPages) ? [] : await listIndexes()
  if (typeof indexes === 'string') return findingInError(indexes)
  return damageAmong(findings, indexes as readonly Index[])
}

/** The same on the caller's connection, which it blocks for one read of the file. */
export function findingOn(connection: Connection): string | undefined {
  const rowsOf = (sql: string) => connection.prepare(sql).rows([])
  const findings = rowsOf(INTEGRITY_CHECK).map(([text]) => String(text))
  const indexes = rowsOf(INDEXES).map(([name, sql, generated]) => ({ name, sql, generated }))
  return damageAmong(findings, indexes as Index[])
}

const isAboutPages = (finding: string): boolean => finding.startsWith('***')

function damageAmong(findings: readonly string[], indexes: readonly Index[]): string | undefined {
  const stable = indexes.filter(isStable)
  return (
    findings.find(isAboutPages)?.split('\n', 2).at(-1) ??
    findings.find((text) => stable.some(({ name }) => text.endsWith(` index ${name}`)))
  )
}

function findingInError(message: string): string | undefined {
  if (UNREADABLE.test(message)) return message
  if (UNKNOWN_NAME.test(message)) return undefined
  throw new StorageError(`cannot check the database: ${message}`)
}
