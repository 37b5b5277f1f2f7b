import type { Connection, Driver } from '../drivers.ts'
import { messageOf } from '../errors.ts'

export type Row = Readonly<Record<string, unknown>>
export type Request = readonly [action: 'start' | 'close' | 'all' | 'read' | 'end', sql?: string]

/** Answers with rows, or with the message of an error. */
export interface Thread {
  readonly hasFailed: boolean
  call(request: Request): Promise<Row[] | string>
  close(): Promise<void>
}

export const SETTINGS =
  'pragma busy_timeout = 20; pragma synchronous = normal; pragma checkpoint_fullfsync = on'
export const BEGIN_READ =
  'pragma busy_timeout = 1000; pragma ignore_check_constraints = on; begin; select 1 from sqlite_schema limit 0'

function rowsOf(connection: Connection, sql: string): Row[] {
  const statement = connection.prepare(sql)
  const names = statement.columns()
  const plain = (value: unknown) => (typeof value === 'bigint' ? Number(value) : value)
  return statement
    .rows([])
    .map((row) => Object.fromEntries(names.map((name, at) => [name, plain(row[at])])))
}

/** Does the work of the checkpointer's thread where none can start. It blocks the event loop meanwhile. */
export function checkpointsHere(driver: Driver, path: string): Thread {
  let database: Connection | undefined
  let reader: Connection | undefined
  const run = ([action, sql]: Request): Row[] | void => {
    if (action === 'close') {
      // libsql keeps a closed connection until a garbage collection, and its transaction would hold the WAL.
      if (reader?.isInTransaction()) reader.exec('rollback')
      reader?.close()
      return database?.close()
    }
    if (action === 'end') return reader!.exec('rollback')
    if (action === 'read') {
      reader ??= driver.connect(path)
      return sql === undefined ? reader.exec(BEGIN_READ) : rowsOf(reader, sql)
    }
    database ??= driver.connect(path)
    database.exec(SETTINGS)
    return rowsOf(database, sql!)
  }
  return {
    hasFailed: false,
    call: (request) =>
      new Promise<Row[]>((resolve) => resolve(run(request) ?? [])).catch(messageOf),
    close: () => Promise.resolve(),
  }
}
