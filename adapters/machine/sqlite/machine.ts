import { existsSync, promises as fs } from 'node:fs'
import { dirname } from 'node:path'
import { ConfigError, RaftError, StorageError } from '../../../lib/errors.ts'
import type { DurableMachine, DurableRow } from '../../../operators/durableMachine.ts'
import { nodeFileSystem, syncDirectory } from '../../storage/file/filesystem.ts'
import { sealStaged, stage } from './copies.ts'
import { DatabaseFile } from './databaseFile.ts'
import { loadDriver } from './drivers.ts'
import { messageOf } from './errors.ts'
import { lock } from './lock.ts'
import { parse, split } from './parse.ts'
import type { ReadonlyDatabase, SqliteOptions } from './types.ts'

/** The machine in the thread of its caller. */
export function localMachine<C, R, Q, A>(
  given: string,
  options: SqliteOptions<C, R, Q, A>,
): DurableMachine<C, R, Q, A> {
  checkOptions(options)
  const driver = loadDriver(options.driver)
  let path = given
  let file: DatabaseFile<C, R> | undefined
  let unlock: (() => void) | undefined
  /** Queries wait while a restore exchanges the file. */
  let exchange: Promise<unknown> | undefined

  const current = (): DatabaseFile<C, R> => {
    if (file === undefined) throw new StorageError(`${path} is not open`)
    return file
  }
  const openFile = async (): Promise<DurableRow[]> => {
    file = await DatabaseFile.open(path, driver, options)
    return file.writer.rows()
  }
  const closeFile = async (): Promise<void> => {
    const closing = file
    file = undefined
    await closing?.close()
  }
  const close = async (): Promise<void> => {
    const release = unlock
    unlock = undefined
    await closeFile().finally(release)
  }
  const open = async (): Promise<DurableRow[]> => {
    path = await preparePath(given)
    unlock = await lock(path, driver)
    return openFile().catch(async (error: unknown) => {
      await close()
      throw error
    })
  }
  const read = <T>(use: (db: ReadonlyDatabase) => T) =>
    exchange === undefined ? current().read(use) : exchange.then(() => current().read(use))

  return {
    version: options.migrations?.length ?? 0,
    commitDelay: options.commitDelay ?? 20,
    open: () => open().catch((cause: unknown) => Promise.reject(openingError(given, cause))),
    apply: (entries) => current().write((writer) => writer.apply(entries)),
    upgrade: (version) => current().write((writer) => writer.upgrade(version)),
    rehearse: (from, to) => current().write((writer) => writer.rehearse(from, to)),
    commit: (rows) => current().commit(rows),
    sync: () => current().sync(),
    ...(options.query && { query: (query: Q) => read((db) => options.query!(db, query)) }),
    ...(options.fingerprint && { fingerprint: () => read((db) => options.fingerprint!(db)) }),
    hash: () => current().hash(),
    snapshot: () => current().snapshot(),
    stage: (chunk, offset) => stage(path, chunk, offset),
    restore: async () => {
      await sealStaged(path, driver)
      const rows = closeFile().then(openFile)
      exchange = rows
      return rows.finally(() => (exchange = undefined))
    },
    close,
  }
}

const openingError = (path: string, cause: unknown): Error =>
  cause instanceof RaftError
    ? cause
    : new StorageError(`cannot open the database ${path}: ${messageOf(cause)}`, { cause })

/** Creates missing directories durably, and follows links, as SQLite does for its WAL. */
async function preparePath(path: string): Promise<string> {
  const first = await fs.mkdir(dirname(path), { recursive: true })
  for (
    let made = dirname(path);
    first !== undefined && made.length >= first.length;
    made = dirname(made)
  ) {
    await syncDirectory(nodeFileSystem, dirname(made))
  }
  return existsSync(path) ? fs.realpath(path) : path
}

function checkOptions(options: unknown): void {
  const { apply, query, fingerprint, migrations = [] } = (options ?? {}) as Record<string, unknown>
  for (const [name, value] of Object.entries({ apply, query, fingerprint })) {
    if (typeof value !== 'function' && (value !== undefined || name === 'apply')) {
      throw new ConfigError(name, value, 'a function')
    }
  }
  if (!Array.isArray(migrations)) throw new ConfigError('migrations', migrations, 'an array')
  for (const [i, migration] of migrations.entries()) {
    if (typeof migration === 'string') {
      for (const sql of split(migration)) parse(sql, 'command')
    } else if (typeof migration !== 'function') {
      throw new ConfigError(`migrations[${i}]`, migration, 'a string of SQL, or a function')
    }
  }
}
