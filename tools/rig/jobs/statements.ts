// Runs workloads on one connection of SQLite, and shows their statements.
import type { SqliteOptions, SqlValue } from 'rxraft/machine/sqlite'
import type { Connection, Driver } from '../../../adapters/machine/sqlite/drivers.ts'
import { claim, Writer } from '../../../adapters/machine/sqlite/writer.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import type { Workload } from './workloads.ts'

export const watched = (
  connection: Connection,
  onCall: (sql: string, method: 'run' | 'rows', values: readonly SqlValue[]) => void,
): Connection => ({
  ...connection,
  exec: (sql) => (onCall(sql, 'run', []), connection.exec(sql)),
  prepare(sql) {
    const statement = connection.prepare(sql)
    return {
      ...statement,
      run: (values) => (onCall(sql, 'run', values), statement.run(values)),
      rows: (values) => (onCall(sql, 'rows', values), statement.rows(values)),
    }
  },
})

/** Runs the first migration. The returned function throws if a command fails. */
export function applierOn<C>(
  connection: Connection,
  driver: Driver,
  options: SqliteOptions<C, unknown, never, unknown>,
) {
  claim(connection, 'the database')
  const writer = new Writer(connection, 'the database', options, driver)
  writer.upgrade(1)
  writer.commit()
  return ({ batches }: Workload<C>): void => {
    for (const entries of batches) {
      const context = { version: 1, seal: LATEST_LEVEL, decode: (i: number) => entries[i]!.command }
      for (const result of writer.apply(entries, context)) if (!result.ok) throw result.error
      writer.commit()
    }
  }
}
