import { ConfigError, msgpack, type DatabaseHandlers, type Position } from 'rxraft'
import type { Database, ReadonlyDatabase } from 'rxraft/machine/sqlite'
import {
  isForPart,
  PART,
  type Command,
  type Query,
  type QueryResult,
  type Result,
} from '../protocol.ts'
import { applyCommand } from './apply.ts'
import { answerQuery } from './query.ts'
import { createTables, type Key, type Table, type Tables } from './tables.ts'
import { fingerprintOf } from './transaction.ts'

const codec = msgpack<unknown>()

/** Sorts behind every character that begins a part of a key. */
const END = '~'
/** Sorts behind the rest of every name. */
const END_OF_NAMES = '\u{10ffff}'.repeat(513)

/** Each part shows where it ends. A letter for the number of digits makes numbers sort by size. */
function encodePart(part: string | number): string {
  if (typeof part === 'string') return JSON.stringify(part)
  const digits = String(part)
  return String.fromCharCode(96 + digits.length) + digits
}

interface Row {
  readonly value: Uint8Array
}

const COLUMNS = '(key text primary key, value blob not null) without rowid'

const statementsFor = (table: string) => ({
  get: `select value from ${table} where key = ?`,
  set: `insert or replace into ${table} values (?, ?)`,
  delete: `delete from ${table} where key = ?`,
  // SQLite would compile the statement again for each value of a bare parameter as limit.
  scan: `select value from ${table} where key >= ? and key < ? order by key limit ? + 0`,
  page: `select value from ${table} where key >= ? and key < ? order by key limit ? + 0 offset ? + 0`,
  pageFromEnd: `select value from ${table} where key >= ? and key < ? order by key desc limit ? + 0 offset ? + 0`,
})

type Statements = ReturnType<typeof statementsFor>

/** The table of `sqliteCoordination`. */
const ALONE = statementsFor('coordination')
/** The table among those of an application. */
const COMBINED = statementsFor('rxraft_coordination')

class SqliteTable implements Table<unknown> {
  constructor(
    private readonly db: Database,
    private readonly sql: Statements,
    private readonly name: string,
  ) {}

  get(key: Key): unknown {
    const row = this.db.get<Row>(this.sql.get, this.#encode(key))
    return row && codec.decode(row.value)
  }

  set(key: Key, row: unknown): void {
    this.db.run(this.sql.set, this.#encode(key), codec.encode(row))
  }

  delete(key: Key): void {
    this.db.run(this.sql.delete, this.#encode(key))
  }

  scan(prefix: Key, limit = -1, from = prefix): unknown[] {
    const range = [this.#encode(from), this.#encode(prefix) + END]
    return this.db.all<Row>(this.sql.scan, ...range, limit).map(({ value }) => codec.decode(value))
  }

  scanNames(prefix: Key, start: string, limit = -1, from?: Key): unknown[] {
    const unclosed = this.#encode([...prefix, start]).slice(0, -1)
    const range = [from ? this.#encode(from) : unclosed, unclosed + END_OF_NAMES]
    return this.db.all<Row>(this.sql.scan, ...range, limit).map(({ value }) => codec.decode(value))
  }

  page(prefix: Key, limit: number, offset: number, isFromEnd: boolean): unknown[] {
    const [sql, from] = [isFromEnd ? this.sql.pageFromEnd : this.sql.page, this.#encode(prefix)]
    const rows = this.db.all<Row>(sql, from, from + END, limit, offset)
    return rows.map(({ value }) => codec.decode(value))
  }

  #encode(key: Key): string {
    return `${this.name}/${key.map(encodePart).join('')}`
  }
}

/** Queries only read their tables. */
const tablesOf = (db: ReadonlyDatabase, sql = ALONE) =>
  createTables((name) => new SqliteTable(db as Database, sql, name))

/** A database that began with `sqliteCoordination` keeps its jobs under `combine`. */
const FIND_TABLE = `select name from sqlite_schema
  where name = 'rxraft_coordination' or (name = 'coordination' and sql like '%${COLUMNS}') order by name desc`

function findTables(db: ReadonlyDatabase): Tables | undefined {
  const found = db.get<{ name: string }>(FIND_TABLE)
  return found && tablesOf(db, found.name === 'coordination' ? ALONE : COMBINED)
}

/** The first command creates the table. A migration would shift the numbers of the application's own. */
function addTables(db: Database): Tables {
  db.exec(`create table rxraft_coordination ${COLUMNS}`)
  return tablesOf(db, COMBINED)
}

const EMPTY: Table<unknown> = {
  get: () => undefined,
  scan: () => [],
  scanNames: () => [],
  page: () => [],
  set() {},
  delete() {},
}

const answer = (query: Query, tables: () => Tables | undefined): QueryResult =>
  answerQuery(
    ('isEmpty' in Object(query) ? undefined : tables()) ?? createTables(() => EMPTY),
    query,
  )

/** Coordination in the database of an application, for `combine`. */
export const inDatabase: DatabaseHandlers = {
  apply: (db: Database, command: Command, position: Position) =>
    applyCommand(findTables(db) ?? addTables(db), command, position),
  query: (db: ReadonlyDatabase, query: Query) => answer(query, () => findTables(db)),
}

type Addressed<T> = readonly [typeof PART, T]

function unwrap<T>(what: string, request: Addressed<T>): T {
  if (!isForPart(request)) throw new ConfigError(what, request, `['${PART}', ${what}]`)
  return request[1]
}

/**
 * The state machine behind `coordinate` as options of `sqlite()`, for queues that outgrow memory.
 *
 * ```ts
 * const machine = sqlite('./data/a/jobs.db', sqliteCoordination)
 * ```
 */
export const sqliteCoordination = {
  migrations: [`create table coordination ${COLUMNS}`] as const,
  apply: (db: Database, command: Addressed<Command>, position: Position): Result =>
    applyCommand(tablesOf(db), unwrap('command', command), position),
  query: (db: ReadonlyDatabase, query: Addressed<Query>): QueryResult =>
    answer(unwrap('query', query), () => tablesOf(db)),
  fingerprint: (db: ReadonlyDatabase): string => fingerprintOf(tablesOf(db)),
}
