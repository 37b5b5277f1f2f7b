// Keeps the present time out of indexes, checks and generated columns, by a look at the rows that a statement writes.
import type { Connection } from '../drivers.ts'
import { isCallAt } from './functions.ts'
import { DATE_FUNCTIONS } from './rules.ts'
import { argumentsAt, hasAt, quote, statementsOf } from './tokens.ts'

export const storedPresent = (name: string): string =>
  `non-deterministic use of ${name}() in an index, a check or a generated column`

const SCHEMA = `select tbl_name, sql from sqlite_schema
  where type in ('table', 'index') and rootpage > 0 and sql not null order by name`

/** The date functions of a table or an index, each with the SQL of a time that it reads. Defaults may read the present. */
function timesIn(sql: string): [name: string, time: string][] {
  const tokens = statementsOf(sql).flat()
  const times: [string, string][] = []
  let endOfDefault = 0
  for (const [at, { text: name, start }] of tokens.entries()) {
    if (hasAt(tokens, at, 'default', '(')) endOfDefault = argumentsAt(tokens, at).flat().at(-1)!.end
    const place = DATE_FUNCTIONS.get(name)
    if (place === undefined || start < endOfDefault || !isCallAt(tokens, at)) continue
    const given = argumentsAt(tokens, at).slice(place, name === 'timediff' ? 2 : place + 1)
    if (given.length === 0) times.push([name, "'now'"])
    for (const time of given) times.push([name, sql.slice(time[0]!.start, time.at(-1)!.end)])
  }
  return times
}

function checksOf(connection: Connection, table: string, sql: string): string[] {
  const times = timesIn(sql)
  if (times.length === 0) return []
  const columns = connection.prepare('select name from pragma_table_xinfo(?)').rows([table])
  const row = columns.map(([name]) => `new.${quote(name)} as ${quote(name)}`).join()
  return times.map(([name, time]) => {
    const tests = ['now', 'subsec', 'subsecond'].map(
      (text) => `cast((${time}) as text) like '${text}'`,
    )
    return `select raise(abort, '${storedPresent(name)}') from (select ${row}) as ${quote(table)} where ${tests.join(' or ')};`
  })
}

/** Runs a statement, which fails if it writes a row that makes one of those read the present time. */
export function watchStoredDates<T>(connection: Connection, run: () => T): T {
  const triggers: string[] = []
  try {
    for (const [table, sql] of connection.prepare(SCHEMA).rows([]) as [string, string][]) {
      const checks = checksOf(connection, table, sql)
      for (const event of checks.length === 0 ? [] : ['insert', 'update']) {
        const name = `_rxraft_date_${triggers.length}`
        connection.exec(
          `create temp trigger ${name} after ${event} on main.${quote(table)} begin ${checks.join('')} end`,
        )
        triggers.push(name)
      }
    }
    return run()
  } finally {
    for (const name of triggers) connection.exec(`drop trigger if exists temp.${name}`)
  }
}
