import { StorageError } from '../../../lib/protocol/errors.ts'
import type { Awaitable, DurableHost, DurableMachine } from '../../../lib/types/durableMachine.ts'
import { loadDriver, readNumber, type Connection } from './drivers.ts'
import { Guard } from './statements/guard.ts'
import { releaseFiles } from './libsql/releaseFiles.ts'
import { tempStore } from './files/space.ts'
import type { DriverName, ReadonlyDatabase, SqliteMachine } from './types.ts'

export interface Location {
  /** Where the next `open` looks. The first one resolves its links. */
  path: string
  readonly driver: DriverName
}

/** A machine in a worker thread knows its location after `open`. */
export type Located<C, R, Q, A> = DurableMachine<C, R, Q, A> & {
  readonly location?: Location
  /** Throws or rejects if the files are damaged. */
  readonly guard?: () => Promise<void> | undefined
}

function connect({ path, driver }: Location) {
  const connection = loadDriver(driver).connect(path)
  try {
    return readerOn(connection)
  } catch (error) {
    connection.close()
    throw error
  }
}

function readerOn(connection: Connection) {
  connection.exec(
    `pragma busy_timeout = 1000; pragma query_only = on; pragma temp_store = ${tempStore()}`,
  )
  const guard = new Guard(connection)
  const schemaVersion = connection.prepare('pragma schema_version')
  let cachedSchema = 0
  const read = <T>(use: (db: ReadonlyDatabase) => T): T => {
    try {
      connection.exec('begin; select 1 from _rxraft limit 0')
      const schema = readNumber(schemaVersion)
      if (schema !== cachedSchema) guard.clearCache()
      cachedSchema = schema
      return guard.lend(use, undefined, undefined)
    } finally {
      if (connection.isInTransaction()) connection.exec('rollback')
    }
  }
  return { read, close: () => connection.close() }
}

/** Each thread that imports a machine has its own, and cannot tell whether another thread has opened that file. */
const NOT_OPEN =
  'the database is not open in this thread: connect its node first, or start it again if it has stopped. With startThread, send a query with node.read(), or call machine.read in the module of exposeReplica'

/** Adds `read`, with a connection in this thread that is closed whenever the machine exchanges its file. */
export function withReader<C, R, Q, A>(machine: Located<C, R, Q, A>): SqliteMachine<C, R, Q, A> {
  const inner = { ...machine }
  let reader: ReturnType<typeof connect> | undefined
  let isOpen = Promise.resolve(false)
  const exchange = <T>(work: () => Awaitable<T>, opens: boolean): Promise<T> => {
    reader?.close()
    reader = undefined
    const done = Promise.resolve(work())
    isOpen = done.then(
      () => opens,
      () => false,
    )
    return done
  }
  const read = async <T>(use: (db: ReadonlyDatabase) => T): Promise<T> => {
    const awaited = isOpen
    const canRead = await awaited
    if (canRead && awaited === isOpen) await inner.guard?.()
    if (awaited !== isOpen) return read(use)
    if (!canRead) throw new StorageError(NOT_OPEN)
    return (reader ??= connect(machine.location!)).read(use)
  }
  // A worker thread cannot release the files that this one has read.
  const release = async () => machine.location && releaseFiles(machine.location.driver)
  const close = async (): Promise<void> => {
    await inner.close()
    // The application may delete the files next, which only Windows refuses while they are open.
    if (process.platform === 'win32') await release()
  }
  return Object.assign(machine, {
    read,
    open: (host?: DurableHost) => exchange(() => inner.open(host), true),
    restore: () => {
      const restore = () => inner.restore()
      return exchange(reader === undefined ? restore : () => release().then(restore), true)
    },
    close: () => exchange(close, false),
  })
}
