import { join, resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { ConfigError } from '../../../../lib/protocol/errors.ts'
import type { ExistingDatabase } from '../../../../node/backup/types.ts'
import { checkNames } from '../../../../lib/options/names.ts'
import { factsOf, makeTemporaryFolder, removeFolder } from '../../../disk/blocking.ts'
import { trailerOf } from '../files/copies.ts'
import { loadDriver, readNumber, type Connection, type Driver } from '../drivers.ts'
import { runDump } from './dump.ts'
import { messageOf, SqlError } from '../errors.ts'
import { fileChunks } from '../files/fileChunks.ts'
import { checkNeedsNoClock, checkSchema } from '../statements/parse.ts'
import { releaseFiles } from '../libsql/releaseFiles.ts'
import type { DriverName } from '../types.ts'

/** Options of `existingDatabase`. */
export interface ExistingDatabaseOptions {
  /** How many of the machine's migrations the data has already. Only later ones run. */
  readonly migrations: number
  /** Default: the first one that loads, as for `sqlite()`. */
  readonly driver?: DriverName
}

const SHRINKABLE = 'pragma auto_vacuum = incremental'
const MAGIC = 'SQLite format 3\0'

/**
 * A SQLite file or a dump of SQL, also with gzip, as the `database` with which `restoreCluster` begins a cluster. Its data stays as it
 * is: a copy goes to the temporary directory. The restore rejects with `SqlError` if the data is damaged or breaks a rule.
 */
export function existingDatabase(path: string, options: ExistingDatabaseOptions): ExistingDatabase {
  const migrations = options?.migrations
  if (!Number.isInteger(migrations) || migrations < 0)
    throw new ConfigError(
      'migrations',
      migrations,
      `the number of migrations that ${path} has already, 0 or more`,
    )
  checkNames('existingDatabase', options)
  const [source, driver] = [resolve(path), loadDriver(options.driver)]
  const chunks = { [Symbol.asyncIterator]: () => chunksOf(source, migrations, driver) }
  return { machineVersion: migrations, chunks }
}

async function* chunksOf(
  path: string,
  version: number,
  driver: Driver,
): AsyncGenerator<Uint8Array> {
  const directory = makeTemporaryFolder()
  const copy = join(directory, 'copy.db')
  try {
    await copyData(path, copy, driver)
    await withConnection(driver, copy, (connection) => adopt(connection, version, driver))
    yield* fileChunks(copy)
    yield trailerOf(Number(factsOf(copy)!.size), 0)
  } catch (cause) {
    throw new SqlError(`cannot begin a cluster with ${path}: ${messageOf(cause)}`, { cause })
  } finally {
    await releaseFiles(driver.name)
    removeFolder(directory)
  }
}

async function copyData(path: string, copy: string, driver: Driver): Promise<void> {
  const start = await buffer(fileChunks(path, 0, MAGIC.length))
  if (start.toString('latin1') === MAGIC) {
    return withConnection(driver, path, (connection) => {
      connection.exec('pragma busy_timeout = 5000')
      // In this case the pragma changes the copy alone.
      if (readNumber(connection.prepare('pragma auto_vacuum')) === 0) connection.exec(SHRINKABLE)
      // Unlike a copy of the file, this includes the WAL. Unlike a plain `vacuum`, it keeps all rowids.
      try {
        connection.exec(`vacuum into '${copy.replaceAll("'", "''")}'`)
      } catch (cause) {
        if (!messageOf(cause).startsWith('no such column')) throw cause
        const remedy =
          'its schema has a text in double quotes: restore the output of `sqlite3 FILE ".dump --preserve-rowids"`'
        throw new Error(`${remedy} (${messageOf(cause)})`, { cause })
      }
    })
  }
  await withConnection(driver, copy, (connection) => {
    connection.allowSchemaWrites()
    connection.exec(`${SHRINKABLE}; pragma foreign_keys = off; pragma synchronous = off`)
    return runDump(connection, path, start)
  })
}

/** Checks the copy, and gives it what the machine gives a new database. */
function adopt(connection: Connection, version: number, driver: Driver): void {
  const first = (sql: string) => connection.prepare(sql).rows([])[0]?.map(String)
  if (first('select 1 from sqlite_schema limit 1') === undefined)
    throw new Error('it has no tables')
  const [verdict] = first('pragma quick_check(1)')!
  if (verdict !== 'ok') throw new Error(`it is damaged: ${verdict}`)
  const [table, row, parent] = first('select * from pragma_foreign_key_check limit 1') ?? []
  if (table !== undefined)
    throw new Error(
      `row ${row} of ${table} refers to a row that ${parent} lacks: mend all that "pragma foreign_key_check" lists`,
    )
  checkSchema(connection)
  if (!driver.hasClock) checkNeedsNoClock(connection, 'its schema', true)
  connection.exec(`
    pragma synchronous = off; pragma journal_mode = delete; pragma user_version = ${version};
    drop table if exists _rxraft; create table _rxraft (key text primary key, value blob not null)`)
}

async function withConnection(
  driver: Driver,
  path: string,
  use: (connection: Connection) => unknown,
): Promise<void> {
  const connection = driver.connect(path)
  try {
    await use(connection)
  } finally {
    connection.close()
  }
}
