import { ConfigError, msgpack, type DatabaseHandlers, type Position } from 'rxraft'
import type { BufferedTable, Buffering } from 'rxraft/internal'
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
import { BufferedRows, SqlRows, statementsFor, type Statements } from './sqlRows.ts'
import { createTables, type Key, type Table, type Tables } from './tables.ts'
import { fingerprintOf } from './transaction.ts'

const codec = msgpack<unknown>()

/** Sorts behind the rest of every name. */
const END_OF_NAMES = '\u{10ffff}'.repeat(513)

/** Each part shows where it ends. A letter for the number of digits makes numbers sort by size. */
function encodePart(part: string | number): string {
  if (typeof part === 'string') return JSON.stringify(part)
  const digits = String(part)
  return String.fromCharCode(96 + digits.length) + digits
}

const COLUMNS = '(key text primary key, value blob not null) without rowid'

/** The table of `sqliteCoordination`. */
const ALONE = /* @__PURE__ */ statementsFor('coordination')
/** The table among those of an application. */
const COMBINED = /* @__PURE__ */ statementsFor('rxraft_coordination')

const decode = (value: Uint8Array): unknown => codec.decode(value)

class SqliteTable implements Table<unknown> {
  /** The parts of the last key, and their texts: keys in a row differ in few parts. */
  readonly #parts: Key[number][] = []
  readonly #texts: string[] = []

  constructor(
    private readonly rows: SqlRows,
    private readonly name: string,
  ) {}

  get(key: Key): unknown {
    const value = this.rows.get(this.#encode(key))
    return value && decode(value)
  }

  set(key: Key, row: unknown): void {
    this.rows.write(this.#encode(key), codec.encode(row))
  }

  delete(key: Key): void {
    this.rows.write(this.#encode(key))
  }

  scan(prefix: Key, limit = -1, from?: Key): unknown[] {
    const start = this.#encode(prefix)
    return this.rows.scan(start, from ? this.#encode(from) : start, limit).map(decode)
  }

  scanNames(prefix: Key, start: string, limit = -1, from?: Key): unknown[] {
    const unclosed = this.#encode([...prefix, start]).slice(0, -1)
    return this.rows
      .range(from ? this.#encode(from) : unclosed, unclosed + END_OF_NAMES, limit)
      .map(decode)
  }

  page(prefix: Key, limit: number, offset: number, isFromEnd: boolean): unknown[] {
    return this.rows.page(this.#encode(prefix), limit, offset, isFromEnd).map(decode)
  }

  #encode(key: Key): string {
    const texts = [this.name, '/']
    for (let i = 0; i < key.length; i++) {
      if (i === this.#parts.length || key[i] !== this.#parts[i])
        this.#texts[i] = encodePart((this.#parts[i] = key[i]!))
      texts.push(this.#texts[i]!)
    }
    // Unlike `+`, this makes a flat string, which compares faster.
    return texts.join('')
  }
}

/** Queries only read their tables. */
function tablesOf(db: ReadonlyDatabase, sql = ALONE): Tables {
  const rows = new SqlRows(db as Database, sql)
  return createTables((name) => new SqliteTable(rows, name))
}

function bufferOf(db: Database, sql: Statements) {
  const all: BufferedRows[] = []
  const tables = createTables((name) => {
    all.push(new BufferedRows(db, sql))
    return new SqliteTable(all.at(-1)!, name)
  })
  return { tables, flush: () => all.forEach((rows) => rows.flush()) }
}

/** A database that began with `sqliteCoordination` keeps its jobs under `combine`. */
const FIND_TABLE = `select name from sqlite_schema
  where name = 'rxraft_coordination' or (name = 'coordination' and sql like '%${COLUMNS}') order by name desc`

function findTable(db: ReadonlyDatabase): Statements | undefined {
  const found = db.get<{ name: string }>(FIND_TABLE)
  return found && (found.name === 'coordination' ? ALONE : COMBINED)
}

function findTables(db: ReadonlyDatabase): Tables | undefined {
  const sql = findTable(db)
  return sql && tablesOf(db, sql)
}

/** The first command creates the table. A migration would shift the numbers of the application's own. */
function addTables(db: Database): Tables {
  db.exec(`create table rxraft_coordination ${COLUMNS}`)
  return tablesOf(db, COMBINED)
}

/** Returns an `apply` whose writes wait for the end of their batch, where the database allows that. */
function applierOf(find: typeof findTable) {
  const table: BufferedTable<Database, ReturnType<typeof bufferOf>> = {
    name: /\b(rxraft_)?coordination\b/i,
    createBuffer(db) {
      const sql = find(db)
      return sql && bufferOf(db, sql)
    },
  }
  const unbuffered = (db: Database, sql = find(db)) => (sql ? tablesOf(db, sql) : addTables(db))
  return (
    db: Database & Partial<Buffering<Database>>,
    command: Command,
    position: Position,
  ): Result => {
    const apply = (buffer?: { tables: Tables }) =>
      applyCommand(buffer?.tables ?? unbuffered(db), command, position)
    return db.withBuffer ? db.withBuffer(table, apply) : apply()
  }
}

const applyAlone = /* @__PURE__ */ applierOf(() => ALONE)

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
  apply: /* @__PURE__ */ applierOf(findTable),
  query: (db: ReadonlyDatabase, query: Query) => answer(query, () => findTables(db)),
}

type Addressed<T> = readonly [typeof PART, T]

function unwrap<T>(what: string, request: Addressed<T>): T {
  if (!isForPart(request)) throw new ConfigError(what, request, `['${PART}', ${what}]`)
  return request[1]
}

const queryAlone = (db: ReadonlyDatabase, query: Addressed<Query>): QueryResult =>
  answer(unwrap('query', query), () => tablesOf(db))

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
    applyAlone(db, unwrap('command', command), position),
  query: queryAlone,
  fingerprint: (db: ReadonlyDatabase): string => fingerprintOf(tablesOf(db)),
}
