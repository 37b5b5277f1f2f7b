// Tells damage from the other findings of SQLite's own check, which a command can cause on all servers.
import { StorageError } from '../../../lib/protocol/errors.ts'

export const INTEGRITY_CHECK = 'pragma integrity_check(100)'

/** An index with an expression can disagree with its table after an upgrade of SQLite. */
export const PLAIN_INDEXES = `
  select list.name from sqlite_schema t, pragma_index_list(t.name) list
  where t.type = 'table' and not list.partial and not exists (
    select 1 from pragma_index_info(list.name) part
    where part.cid = -2 or part.cid in (select cid from pragma_table_xinfo(t.name) where hidden))`

const UNREADABLE = /malformed|not a database/
/** The schema names something that only the machine's own connection has. */
const UNKNOWN_NAME = /no such|unknown function|unsafe use/

/** Rows, or the message of an error. */
type Reply = readonly object[] | string

const textsOf = (rows: readonly object[]): string[] =>
  rows.map((row) => String(Object.values(row)[0]))

export async function findingIn(
  reply: Reply,
  plainIndexes: () => Promise<Reply>,
): Promise<string | undefined> {
  if (typeof reply === 'string') return findingInError(reply)
  const findings = textsOf(reply).filter((text) => text !== 'ok')
  // Findings about pages begin with a line of stars.
  const aboutPages = findings.find((text) => text.startsWith('***'))
  if (aboutPages !== undefined || findings.length === 0) return aboutPages?.split('\n', 2).at(-1)
  const indexes = await plainIndexes()
  if (typeof indexes === 'string') return findingInError(indexes)
  return findings.find((text) => textsOf(indexes).some((name) => text.endsWith(` index ${name}`)))
}

function findingInError(message: string): string | undefined {
  if (UNREADABLE.test(message)) return message
  if (UNKNOWN_NAME.test(message)) return undefined
  throw new StorageError(`cannot check the database: ${message}`)
}
