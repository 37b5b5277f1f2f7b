import { StorageError } from '../../../lib/errors.ts'
import type {
  DurableEntry,
  DurableResult,
  DurableRow,
  DurableWrite,
} from '../../../operators/durableMachine.ts'
import { readNumber, type Connection } from './drivers.ts'
import { DatabaseInUse, messageOf, SqlError } from './errors.ts'
import { Guard } from './guard.ts'
import type { Database, SqliteContext, SqliteOptions } from './types.ts'
import { fromSql } from './values.ts'

/** Creates the table for the node's rows. Refuses a database with other contents, which other servers would lack. */
export function claim(connection: Connection, path: string): void {
  const names = connection.prepare('select name from sqlite_schema').rows([]).flat()
  if (names.includes('_rxraft')) return
  if (names.length > 0) {
    throw new StorageError(
      `${path} is a database that rxraft did not create: name a new file, and insert the data with commands`,
    )
  }
  connection.exec(
    'pragma journal_mode = wal; create table _rxraft (key text primary key, value blob not null)',
  )
}

const prepareAll = (connection: Connection) => ({
  begin: connection.prepare('begin immediate'),
  commit: connection.prepare('commit'),
  savepoint: connection.prepare('savepoint commands'),
  undo: connection.prepare('rollback to commands'),
  release: connection.prepare('release commands'),
  dataVersion: connection.prepare('pragma data_version'),
  put: connection.prepare(
    "insert into _rxraft values (?, ifnull(?, x'')) on conflict (key) do update set value = excluded.value",
  ),
  remove: connection.prepare('delete from _rxraft where key = ?'),
})

/** Runs the transactions of a node on one connection. */
export class Writer<C, R> {
  #isInTransaction = false
  /** The number of migrations in the database. */
  #version: number
  /** Changes when another connection writes. */
  #dataVersion: number
  readonly #guard: Guard
  readonly #sql: ReturnType<typeof prepareAll>

  constructor(
    private readonly connection: Connection,
    private readonly path: string,
    private readonly options: Pick<SqliteOptions<C, R>, 'apply' | 'migrations'>,
  ) {
    this.#guard = new Guard(connection, 'command')
    this.#sql = prepareAll(connection)
    this.#version = readNumber(connection.prepare('pragma user_version'))
    this.#dataVersion = readNumber(this.#sql.dataVersion)
  }

  get schemaWrites(): number {
    return this.#guard.schemaWrites
  }

  rows(): DurableRow[] {
    const rows = this.connection.prepare('select key, value from _rxraft').rows([])
    return rows.map(([key, value]) => [key as string, fromSql(value!) as Uint8Array])
  }

  /** A savepoint for each command doubles the cost of an insert, so commands get one only after a failed write. */
  apply(entries: readonly DurableEntry<C>[]): DurableResult<R>[] {
    this.#begin()
    const results = this.#attempt(entries)
    if (entries.length === 1 || !results.isUndone) return results.list
    return entries.map((entry) => this.#attempt([entry]).list[0]!)
  }

  /** Applies commands under one savepoint, and undoes all of them if one fails after a write. */
  #attempt(entries: readonly DurableEntry<C>[]): { list: DurableResult<R>[]; isUndone: boolean } {
    const guard = this.#guard
    const { schemaWrites } = guard
    const list: DurableResult<R>[] = []
    let isUndone = false
    this.#sql.savepoint.run([])
    for (let i = 0; i < entries.length && !isUndone; i++) {
      const { index, term, command } = entries[i]!
      const { writes } = guard
      try {
        const context = { index, term, version: this.#version }
        list.push({ ok: true, result: guard.lend(this.#applyOne, command, context) })
      } catch (error) {
        list.push({ ok: false, error })
        isUndone = guard.writes !== writes
      }
      this.#throwIfFailed()
    }
    if (isUndone) this.#sql.undo.run([])
    if (guard.schemaWrites !== schemaWrites) guard.clearCache()
    this.#sql.release.run([])
    return { list, isUndone }
  }

  readonly #applyOne = (db: Database, command: C, context: SqliteContext): R =>
    this.options.apply(db, command, context)

  upgrade(version: number): void {
    this.#begin()
    this.#migrate(version)
    this.connection.exec(`pragma user_version = ${version}`)
    this.#version = version
  }

  rehearse(from: number, to: number): void {
    try {
      this.#begin()
      for (let version = from + 1; version <= to; version++) this.#migrate(version)
    } finally {
      this.rollback()
    }
  }

  #migrate(version: number): void {
    const migration = this.options.migrations![version - 1]!
    const run = (db: Database): void =>
      typeof migration === 'string' ? db.exec(migration) : migration(db)
    try {
      this.#guard.lend(run, undefined, undefined)
    } catch (cause) {
      this.#throwIfFailed()
      throw new SqlError(`migration ${version} failed: ${messageOf(cause)}`, { cause })
    }
    this.#throwIfFailed()
  }

  commit(rows: readonly DurableWrite[]): void {
    this.#begin()
    for (const [key, value] of rows) {
      if (value === undefined) this.#sql.remove.run([key])
      else this.#sql.put.run([key, value])
    }
    this.#sql.commit.run([])
    this.#isInTransaction = false
  }

  rollback(): void {
    if (this.connection.isInTransaction()) this.connection.exec('rollback')
    this.#isInTransaction = false
    this.#guard.failure = undefined
    this.#guard.clearCache()
  }

  /** Runs work of this machine that SQLite counts as a write of another connection. */
  async excuse(work: () => Promise<unknown>): Promise<void> {
    this.#checkSoleWriter()
    await work()
    this.#dataVersion = readNumber(this.#sql.dataVersion)
  }

  #begin(): void {
    this.#throwIfFailed()
    if (this.#isInTransaction) return
    this.#sql.begin.run([])
    this.#checkSoleWriter()
    this.#isInTransaction = true
  }

  #checkSoleWriter(): void {
    if (readNumber(this.#sql.dataVersion) === this.#dataVersion) return
    throw new DatabaseInUse(
      `another program wrote to ${this.path}, so it may differ from the other servers: replace it by a copy of theirs`,
    )
  }

  /** The application may have caught the error. */
  #throwIfFailed(): void {
    if (this.#guard.failure !== undefined) throw this.#guard.failure
  }
}
