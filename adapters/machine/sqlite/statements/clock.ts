import { createHash } from 'node:crypto'
import type { DurableUpgrade } from '../../../../lib/types/durableMachine.ts'
import { commonDate } from './commonDates.ts'
import type { Connection, Driver, Statement } from '../drivers.ts'
import { SqlError } from '../errors.ts'
import { DATE_FUNCTIONS, PRESENT, TIME_ZONE, ZONE_REMEDY } from './rules.ts'
import type { SqlValue } from '../types.ts'
import { textOf } from './values.ts'

const KEYWORDS = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' }
const MAX_RANDOM_BYTES = 1 << 28

/** Replaces SQLite's functions for time and chance by ones that read the log, also in defaults, triggers and views. */
export class SqlClock {
  /** Date functions that have read the present time. The caller empties it. */
  readonly readers = new Set<string>()
  #entry!: DurableUpgrade
  #version = 0
  #draws = 0
  /** A connection that still has SQLite's own functions. */
  #plain: Connection | undefined
  readonly #statements = new Map<string, Statement>()

  constructor(
    private readonly connection: Connection,
    private readonly driver: Driver,
  ) {}

  /** Begins a run of an entry. `version` gives each migration of one entry other random values. */
  set(entry: DurableUpgrade, version = 0): void {
    this.#entry = entry
    this.#version = version
    this.#draws = 0
    if (this.#plain === undefined && this.isRunning) this.#define()
  }

  /** Entries without a stamp keep the rules of version 0.2. None follows an entry with a stamp. */
  get hasStamp(): boolean {
    return this.#entry.stamp !== undefined
  }

  get isRunning(): boolean {
    return this.hasStamp && this.connection.define !== undefined
  }

  close(): void {
    this.#plain?.close()
  }

  #define(): void {
    this.#plain = this.driver.connect(':memory:')
    const define = this.connection.define!
    for (const name of DATE_FUNCTIONS.keys()) {
      define(name, { deterministic: true, varargs: true }, (...values) => this.#date(name, values))
    }
    for (const [keyword, name] of Object.entries(KEYWORDS)) {
      define(keyword, {}, () => this.#call(name, [this.#now()]))
    }
    // Like SQLite, never return the number for which `abs` overflows.
    define('random', {}, () => {
      const value = this.#draw(8).readBigInt64BE()
      return value === -(2n ** 63n) ? 0n : value
    })
    define('randomblob', {}, (size) => this.#draw(Math.max(1, Math.trunc(Number(size)) || 1)))
  }

  #now(): string {
    return new Date(this.#entry.stamp!.now).toISOString()
  }

  #date(name: string, given: readonly SqlValue[]): SqlValue {
    const common = commonDate(name, given)
    if (common !== undefined) return common
    if (!this.hasStamp) return this.#call(name, given)
    const place = DATE_FUNCTIONS.get(name)!
    const values = (given.length === place ? [...given, 'now'] : given).flatMap((value, i) => {
      const text = textOf(value).split('\0', 1)[0]!
      if (i > place && TIME_ZONE.test(text)) throw new SqlError(`${name}() ${ZONE_REMEDY}`)
      if ((i !== place && name !== 'timediff') || !PRESENT.test(text)) return [value]
      this.readers.add(name)
      return /^now$/i.test(text) || name === 'timediff' ? [this.#now()] : [this.#now(), 'subsec']
    })
    return this.#call(name, values)
  }

  #call(name: string, values: readonly SqlValue[]): SqlValue {
    const sql = `select ${name}(${values.map(() => '?').join()})`
    if (!this.#statements.has(sql)) this.#statements.set(sql, this.#plain!.prepare(sql))
    return this.#statements.get(sql)!.rows(values)[0]![0]!
  }

  /** Logs replay with these bytes: never change them. */
  #draw(outputLength: number): Buffer {
    if (outputLength > MAX_RANDOM_BYTES) throw new SqlError('string or blob too big')
    const { stamp, index } = this.#entry
    const input = `${stamp!.seed} ${index} ${this.#version} ${this.#draws++}`
    return createHash('shake256', { outputLength }).update(input).digest()
  }
}

/** The calls in the program of a statement, such as `Function date`. Those in an index or a check are `PureFunc`. */
export function programCalls(connection: Connection, sql: string, values: readonly SqlValue[]) {
  const program = connection.prepare(`explain ${sql}`).rows(values)
  return new Set(program.map((row) => `${String(row[1])} ${String(row[5]).split('(', 1)[0]!}`))
}
