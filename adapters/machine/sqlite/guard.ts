import { isInstance } from '../../../lib/values.ts'
import { resultCodeOf, type Connection, type Statement } from './drivers.ts'
import { ConstraintViolated, messageOf, SqlError } from './errors.ts'
import { parse, split, type Parsed, type Purpose } from './parse.ts'
import type { Database, SqlParameters, SqlValue } from './types.ts'
import { bind, toRow } from './values.ts'

interface Prepared extends Parsed {
  readonly statement: Statement
  readonly columns: readonly string[]
}

const CACHED_STATEMENTS = 512

/** Result codes that follow from statement and data alone. All others are faults of this server. */
const REPEATABLE = ['ERROR', 'CONSTRAINT', 'MISMATCH', 'TOOBIG']

/** Stands between the application and a connection, so that a statement has the same result on every server. */
export class Guard {
  /** Counts the statements that may have changed something. */
  writes = 0
  /** Counts those of them that may have changed the schema. */
  schemaWrites = 0
  /** The first fault of this server. SQLite may have ended the transaction, so no later statement runs. */
  failure: Error | undefined
  #isLent = false
  readonly #cache = new Map<string, Prepared>()

  constructor(
    private readonly connection: Connection,
    private readonly purpose: Purpose,
  ) {}

  /** Calls a function of the application, which can use the database until it returns. */
  lend<X, Y, R>(use: (db: Database, x: X, y: Y) => R, x: X, y: Y): R {
    this.#isLent = true
    try {
      const result = use(this.#db, x, y)
      if (!isInstance(result, Promise)) return result
      // The function fails at its next statement, which must not end the process.
      result.catch(() => {})
      throw new SqlError(`a ${this.purpose} returned a promise: remove "async" from its function`)
    } finally {
      this.#isLent = false
    }
  }

  /** Drops the prepared statements, whose columns depend on the schema. */
  clearCache(): void {
    this.#cache.clear()
  }

  readonly #db: Database = {
    run: (sql, ...parameters) => {
      const prepared = this.#prepare(sql)
      const result = this.#execute(prepared, parameters)
      // After other statements, SQLite repeats the number of an earlier one.
      if (prepared.changes !== 'rows') return { changes: 0 }
      return { changes: typeof result === 'number' ? result : result.length }
    },
    get: <T>(sql: string, ...parameters: SqlParameters) => this.#all<T>(sql, parameters)[0],
    all: (sql, ...parameters) => this.#all(sql, parameters),
    exec: (script) => {
      for (const sql of split(script)) this.#execute(this.#prepare(sql), [])
    },
  }

  #all<T>(sql: string, parameters: SqlParameters): T[] {
    const prepared = this.#prepare(sql)
    const rows = this.#execute(prepared, parameters)
    if (typeof rows === 'number') return []
    return rows.map((values) => toRow(prepared.columns, values) as T)
  }

  #prepare(sql: string): Prepared {
    if (!this.#isLent) throw new SqlError(`db is used after its ${this.purpose} has returned`)
    if (this.failure !== undefined) throw this.failure
    const cached = this.#cache.get(sql)
    if (cached !== undefined) return cached
    const parsed = parse(sql, this.purpose)
    try {
      const statement = this.connection.prepare(parsed.sql)
      const prepared = { ...parsed, statement, columns: statement.columns() }
      if (this.#cache.size === CACHED_STATEMENTS)
        this.#cache.delete(this.#cache.keys().next().value!)
      this.#cache.set(sql, prepared)
      return prepared
    } catch (error) {
      throw this.#classify(error)
    }
  }

  /** Reads all rows, because an unfinished statement blocks commits and checkpoints. */
  #execute(prepared: Prepared, parameters: SqlParameters): SqlValue[][] | number {
    const values = bind(prepared, parameters)
    if (prepared.changes !== 'nothing') this.writes++
    if (prepared.changes === 'schema') {
      this.schemaWrites++
      this.clearCache()
    }
    try {
      return prepared.columns.length > 0
        ? prepared.statement.rows(values)
        : prepared.statement.run(values)
    } catch (error) {
      throw this.#classify(error)
    }
  }

  #classify(error: unknown): Error {
    const code = resultCodeOf(error) ?? ''
    if (
      this.purpose === 'command' &&
      !(REPEATABLE.includes(code) && this.connection.isInTransaction())
    ) {
      return (this.failure = error as Error)
    }
    return new (code === 'CONSTRAINT' ? ConstraintViolated : SqlError)(messageOf(error))
  }
}
