import { ConfigError, msgpack, type Position } from 'rxraft'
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
import { createTables, type Key, type Table } from './tables.ts'
import { fingerprintOf } from './transaction.ts'

const codec = msgpack<unknown>()

/** Sorts behind every character that begins a part of a key. */
const END = '~'

/** Each part shows where it ends. A letter for the number of digits makes numbers sort by size. */
function encodePart(part: string | number): string {
  if (typeof part === 'string') return JSON.stringify(part)
  const digits = String(part)
  return String.fromCharCode(96 + digits.length) + digits
}

interface Row {
  readonly value: Uint8Array
}

class SqliteTable implements Table<unknown> {
  constructor(
    private readonly db: Database,
    private readonly name: string,
  ) {}

  get(key: Key): unknown {
    const row = this.db.get<Row>('select value from coordination where key = ?', this.#encode(key))
    return row && codec.decode(row.value)
  }

  set(key: Key, row: unknown): void {
    this.db.run(
      'insert or replace into coordination values (?, ?)',
      this.#encode(key),
      codec.encode(row),
    )
  }

  delete(key: Key): void {
    this.db.run('delete from coordination where key = ?', this.#encode(key))
  }

  scan(prefix: Key, limit = -1, from = prefix): unknown[] {
    const range = [this.#encode(from), this.#encode(prefix) + END]
    // SQLite would compile the statement again for each value of a bare parameter as limit.
    const sql = 'select value from coordination where key >= ? and key < ? order by key limit ? + 0'
    return this.db.all<Row>(sql, ...range, limit).map(({ value }) => codec.decode(value))
  }

  #encode(key: Key): string {
    return `${this.name}/${key.map(encodePart).join('')}`
  }
}

/** Queries only read their tables. */
const tablesOf = (db: ReadonlyDatabase) =>
  createTables((name) => new SqliteTable(db as Database, name))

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
  migrations: [
    'create table coordination (key text primary key, value blob not null) without rowid',
  ] as const,
  apply: (db: Database, command: Addressed<Command>, position: Position): Result =>
    applyCommand(tablesOf(db), unwrap('command', command), position),
  query: (db: ReadonlyDatabase, query: Addressed<Query>): QueryResult =>
    answerQuery(tablesOf(db), unwrap('query', query)),
  fingerprint: (db: ReadonlyDatabase): string => fingerprintOf(tablesOf(db)),
}
