// Runs a migration that is SQL.
import type { Connection } from '../drivers.ts'
import { adviceOnQuotes, errorOfPrepare, withSingleQuotes } from './doubleQuotes.ts'
import { SqlError } from '../errors.ts'
import { refusalOf } from './migrationText.ts'
import { checkedStatements } from '../statements/parse.ts'
import { lineEndsIn, quote } from '../statements/tokens.ts'
import type { Database } from '../types.ts'

/** Adds the line to an error. With `mending`, a word in double quotes that names no column is a text. */
export function runScript(db: Database, script: string, mending: Connection | undefined): void {
  const refusal = refusalOf(script)
  if (refusal !== undefined) throw new SqlError(refusal)
  for (const tokens of checkedStatements(script)) {
    const { start } = tokens[0]!
    const sql = script.slice(start, tokens.at(-1)!.end)
    try {
      db.run(mending ? withSingleQuotes(sql, (text) => errorOfPrepare(mending, text)) : sql)
    } catch (error) {
      if (!(error instanceof SqlError)) throw error
      const line = 1 + lineEndsIn(script.slice(0, start))
      error.message = `${adviceOnQuotes(sql, error.message)} (line ${line})`
      throw error
    }
  }
}

/** A server would lose them at its next start, and the others would not. */
export function dropTemporaryObjects(connection: Connection): void {
  const sql = `select type, name from sqlite_temp_schema
    where type <> 'index' and name not glob '_rxraft*' order by type = 'table', rowid`
  for (const [type, name] of connection.prepare(sql).rows([]) as [string, string][]) {
    if (name.startsWith('sqlite_'))
      throw new SqlError(
        `the temporary table ${name} would outlast the migration: use neither "autoincrement" nor "analyze" on a temporary table`,
      )
    connection.exec(`drop ${type} if exists temp.${quote(name)}`)
  }
}
