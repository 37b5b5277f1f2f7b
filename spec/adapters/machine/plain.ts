import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { split } from '../../../adapters/machine/sqlite/statements/parse.ts'
import type { DriverName } from '../../../adapters/machine/sqlite/types.ts'

/** SQLite without a node and its rules: what replicated databases must equal. */
export function plainSqlite(path: string, driver?: DriverName) {
  const connection = loadDriver(driver).connect(path)
  connection.exec('pragma foreign_keys = on; pragma synchronous = off')
  const rows = (sql: string) => connection.prepare(sql).rows([])

  /** SQLite can miss an orphan in a `replace` on a table that refers to itself, so this checks after each script. */
  function transact(scripts: readonly string[], end: End = 'commit'): boolean {
    let isDone: boolean
    connection.exec('begin')
    try {
      isDone = scripts.every((script) => {
        connection.exec(script)
        return rows('pragma foreign_key_check').length === 0
      })
    } catch {
      isDone = false
    }
    connection.exec(isDone ? end : 'rollback')
    return isDone
  }

  /** Runs a script as one transaction. Returns whether it succeeded. */
  const attempt = (script: string): boolean => transact(split(script))

  /** Follows SQLite's own procedure for the change of a table. */
  function rebuild(script: string, end?: End): boolean {
    connection.exec('pragma foreign_keys = off')
    const isDone = transact([script], end)
    connection.exec('pragma foreign_keys = on')
    return isDone
  }

  return {
    attempt,
    rebuild,
    exec: (sql: string) => connection.exec(sql),
    contents: (options?: Options) => contentsOf(rows, options),
    close: () => connection.close(),
  }
}

type End = 'commit' | 'rollback'

const OWN = "tbl_name not in ('_rxraft', 'rxraft_coordination')"

interface Options {
  /** Hidden row ids follow the order of the inserts. */
  readonly withRowIds?: boolean
}

/** The application's schema, and each of its rows as SQL. */
export async function contentsOf(
  rows: (sql: string) => unknown[][] | Promise<unknown[][]>,
  { withRowIds = false }: Options = {},
) {
  const schema = await rows(`select name, sql from sqlite_schema where ${OWN} order by name`)
  const tables = await rows(`select name, wr = 1, (select group_concat('quote("' || name || '")')
      from pragma_table_xinfo(list.name) where hidden <> 1)
    from (select name, name as tbl_name, wr, type, schema from pragma_table_list) list
    where schema = 'main' and type in ('table', 'virtual') and name <> 'sqlite_schema' and ${OWN} order by name`)
  const data: Record<string, string[]> = {}
  for (const [name, isWithoutRowid, columns] of tables as [string, unknown, string][]) {
    const id = withRowIds && !isWithoutRowid ? '_rowid_, ' : ''
    data[name] = (await rows(`select ${id}${columns} from "${name}"`)).map(String).sort()
  }
  return { schema, data }
}
