// The first migrations of a new cluster commit one by one. A mark lets the next start undo them, as a rollback would.
import type { Connection } from '../drivers.ts'
import { quote } from '../statements/tokens.ts'

const MARK = '_rxraft_unfinished'

/** Virtual tables come first, because they drop their own tables. SQLite keeps `sqlite_sequence`, and empties it. */
const OBJECTS = `select type, name from sqlite_schema
  where type in ('table', 'view') and name not in ('_rxraft', 'sqlite_sequence') order by rootpage`

export const markUnfinished = (connection: Connection): void =>
  connection.exec(`create table if not exists ${MARK} (unused)`)

export const markFinished = (connection: Connection): void => connection.exec(`drop table ${MARK}`)

/** Empties a database that has the mark. Call it between transactions. */
export function dropUnfinished(connection: Connection): void {
  const find = connection.prepare('select 1 from sqlite_schema where name = ?')
  if (find.rows([MARK]).length === 0) return
  const objects = connection.prepare(OBJECTS).rows([]) as [string, string][]
  const drops = objects.map(([type, name]) => `drop ${type} if exists main.${quote(name)};`)
  connection.exec(`pragma foreign_keys = off; begin immediate; ${drops.join('')}
    pragma user_version = 0; commit; pragma foreign_keys = on`)
}
