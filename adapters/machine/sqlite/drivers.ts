import { hashUnordered } from '../../../lib/protocol/comparison/hashValue.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { messageWithFlag } from '../../permissions.ts'
import { Unsupported } from '../../runtime.ts'
import type { DriverName, SqlValue } from './types.ts'

/** The part of a SQLite library that the machine uses. */
export interface Driver {
  readonly name: DriverName
  /** What another thread passes to `require` to load the same library. */
  readonly module: string
  /** Whether its connections can `define` the functions for time and chance. */
  readonly hasClock: boolean
  /** Whether its checkpoints can write wrong pages without an error. */
  readonly needsProofreading?: boolean
  connect(path: string): Connection
}

export interface Connection {
  exec(sql: string): void
  prepare(sql: string): Statement
  isInTransaction(): boolean
  close(): void
  /** Ends SQLite's defensive mode. A dump writes its sequences and virtual tables into the schema. */
  allowSchemaWrites(): void
  readonly define: Define | undefined
  readonly abortsOnInvalidText?: boolean
}

/** Adds or replaces a function of SQL. */
type Define = (name: string, options: object, call: (...values: SqlValue[]) => SqlValue) => void

export interface Statement {
  columns(): readonly string[]
  /** For statements without columns. Returns SQLite's `changes()`. */
  run(values: readonly SqlValue[]): number
  /** For statements with columns. Whole numbers are `bigint`s. */
  rows(values: readonly SqlValue[]): SqlValue[][]
}

interface NativeDatabase<S> {
  exec(sql: string): void
  prepare(sql: string): S
  readonly function: Define
  close(): void
}

interface NativeStatement {
  columns(): { readonly name: string }[]
  run(...values: unknown[]): { readonly changes: number | bigint }
  all(...values: unknown[]): SqlValue[][]
}

interface BuiltinStatement extends NativeStatement {
  setReadBigInts(isOn: boolean): void
  setReturnArrays(isOn: boolean): void
}

interface Builtin {
  DatabaseSync: new (path: string) => NativeDatabase<BuiltinStatement> & {
    isTransaction: boolean
    enableDefensive?(isOn: boolean): void
  }
  StatementSync: { readonly prototype: object }
}

interface PackageStatement extends NativeStatement {
  readonly reader: boolean
  safeIntegers(isOn: boolean): this
  raw(isOn: boolean): this
}

/** `libsql` has the interface of `better-sqlite3`. */
type Package = new (path: string) => NativeDatabase<PackageStatement> & {
  inTransaction: boolean
  unsafeMode(isOn: boolean): unknown
}

export const DRIVER_NAMES: readonly DriverName[] = ['node:sqlite', 'better-sqlite3', 'libsql']

/** A bundle in CommonJS has no `import.meta.url`. Bundlers would try to follow an imported `createRequire`. */
const loader = () =>
  process.getBuiltinModule('node:module').createRequire(import.meta.url || __filename)

/** A deploy may remove a package that is in use. */
const packages: Partial<Record<DriverName, Driver>> = {}

/** Loads the driver of this name, or else the first one that works. */
export function loadDriver(wanted?: DriverName): Driver {
  if (wanted !== undefined && !DRIVER_NAMES.includes(wanted)) {
    throw new ConfigError('driver', wanted, `one of ${DRIVER_NAMES.join(', ')}`)
  }
  const reasons: string[] = []
  for (const name of wanted === undefined ? DRIVER_NAMES : [wanted]) {
    try {
      const driver =
        name === 'node:sqlite' ? builtinDriver() : (packages[name] ??= packageDriver(name))
      // A package can be installed without its binary, which only the first connection loads.
      checkVersion(driver.connect(':memory:'))
      return driver
    } catch (error) {
      reasons.push(`${name}: ${messageWithFlag(error).split('\n')[0]}`)
    }
  }
  throw new Unsupported(
    `cannot load a SQLite driver (${reasons.join('; ')}): use Node.js 22.16 or later, or install better-sqlite3 or libsql`,
  )
}

/** The hash of changes needs `octet_length`. */
const MIN_VERSION = '3.43'

function checkVersion(connection: Connection): void {
  const version = connection.prepare('select sqlite_version()').rows([])[0]![0] as string
  connection.close()
  if (version.localeCompare(MIN_VERSION, 'en', { numeric: true }) < 0)
    throw new Error(
      `it has SQLite ${version}, and rxraft needs ${MIN_VERSION} or later, as in better-sqlite3 8.6`,
    )
}

function builtinDriver(): Driver {
  const { DatabaseSync, StatementSync } = loader()('node:sqlite') as Builtin
  if (!('setReturnArrays' in StatementSync.prototype)) throw new Error('too old')
  const connect = (path: string): Connection => {
    const database = new DatabaseSync(path)
    return {
      exec: (sql) => database.exec(sql),
      close: () => database.close(),
      isInTransaction: () => database.isTransaction,
      allowSchemaWrites: () => database.enableDefensive?.(false),
      define: (name, options, call) =>
        database.function(name, { ...options, useBigIntArguments: true }, call),
      prepare: (sql) => {
        const statement = database.prepare(sql)
        statement.setReadBigInts(true)
        statement.setReturnArrays(true)
        return {
          columns: () => statement.columns().map(({ name }) => name),
          run: (values) => Number(statement.run(...values).changes),
          rows: (values) => statement.all(...values),
        }
      },
    }
  }
  return { name: 'node:sqlite', module: 'node:sqlite', hasClock: true, connect }
}

const columnsOf = (native: PackageStatement): string[] =>
  native.reader ? native.columns().map(({ name }) => name) : []

function packageDriver(name: DriverName): Driver {
  const load = loader()
  const Database = load(name) as Package
  const hasClock = name !== 'libsql'
  // libsql aborts the process for a buffer or `null` as the only argument. better-sqlite3 reads an array more slowly.
  const argumentsOf = (values: readonly SqlValue[]) => (name === 'libsql' ? [values] : values)
  const connect = (path: string): Connection => {
    const database = new Database(path)
    const define: Define = (name, options, call) =>
      database.function(name, { ...options, safeIntegers: true }, call)
    // Callers keep their statements, and each native one would keep libsql's files open.
    let natives = new WeakMap<Statement, PackageStatement>()
    const nativeOf = (statement: Statement): PackageStatement => {
      const native = natives.get(statement)
      if (native === undefined) throw new TypeError('the database connection is not open')
      return native
    }
    const wrap = (): Statement => {
      const statement: Statement = {
        columns: () => columnsOf(nativeOf(statement)),
        run: (values) => Number(nativeOf(statement).run(...argumentsOf(values)).changes),
        rows: (values) => nativeOf(statement).all(...argumentsOf(values)),
      }
      return statement
    }
    return {
      exec: (sql) => void database.exec(sql),
      close: () => {
        natives = new WeakMap()
        database.close()
      },
      isInTransaction: () => database.inTransaction,
      allowSchemaWrites: () => void (name === 'better-sqlite3' && database.unsafeMode(true)),
      define: hasClock ? define : undefined,
      abortsOnInvalidText: name === 'libsql',
      prepare: (sql) => {
        const [native, statement] = [database.prepare(sql), wrap()]
        if (native.reader) native.safeIntegers(true).raw(true)
        natives.set(statement, native)
        return statement
      },
    }
  }
  return {
    name,
    module: load.resolve(name),
    hasClock,
    needsProofreading: name === 'libsql',
    connect,
  }
}

const RESULT_CODES: Readonly<Record<number, string>> = {
  1: 'ERROR',
  5: 'BUSY',
  8: 'READONLY',
  11: 'CORRUPT',
  13: 'FULL',
  18: 'TOOBIG',
  19: 'CONSTRAINT',
  20: 'MISMATCH',
  25: 'RANGE',
  26: 'NOTADB',
  267: 'CORRUPT_VTAB',
}

/** Returns the result code in a driver's error: the extended one if it is listed above, or else the primary one. */
export function resultCodeOf(error: unknown): string | undefined {
  const { code, errcode, rawCode } = error as { code?: string; errcode?: number; rawCode?: number }
  const number = errcode ?? rawCode
  if (number !== undefined) return RESULT_CODES[number] ?? RESULT_CODES[number & 0xff]
  const extended = /^SQLITE_(.*)/.exec(code ?? '')?.[1]
  return Object.values(RESULT_CODES).find((name) => name === extended) ?? extended?.split('_')[0]
}

/** Runs a statement whose result is one number. */
export const readNumber = (statement: Statement): number => Number(statement.rows([])[0]![0])

/** Names the version of SQLite and its functions. The compiler and the platform do not count. */
export function buildOf(driver: Driver): string {
  const connection = driver.connect(':memory:')
  const version = connection.prepare('select sqlite_version()').rows([])[0]![0] as string
  const functions = hashUnordered(
    connection.prepare('select name, narg from pragma_function_list').rows([]),
  )
  connection.close()
  return `${driver.name}, SQLite ${version}, functions ${functions.toString(16)}`
}
