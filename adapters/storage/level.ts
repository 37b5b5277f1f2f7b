import { throwError } from 'rxjs'
import { ConfigError, DirectoryLocked } from '../../lib/protocol/errors.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import type { KeyValueStore, StoredPair, StoreWrite } from './custom/keyValueStore.ts'
import { storageOn } from './custom/storageOn.ts'
import { guardDirectory } from './level/guardDirectory.ts'
import { pool } from '../disk/calls.ts'
import { withBookmarkFile } from './bookmarkFile.ts'

/** What the storage uses of an `abstract-level` database or sublevel. */
export interface LevelDatabase {
  open(): Promise<unknown>
  close?(): Promise<unknown>
  readonly status?: string
  iterator(options: object): AsyncIterable<unknown>
  batch(operations: Operation[], options: object): Promise<unknown>
  readonly location?: string
  /** Of a sublevel: its prefix, and the database that contains it. */
  readonly prefix?: string
  readonly db?: unknown
}

type Operation = { type: 'put'; key: string; value: Uint8Array } | { type: 'del'; key: string }

const ENCODINGS = { keyEncoding: 'utf8', valueEncoding: 'view' }

/** One storage for each database, so that a second node finds it in use. */
const storages = new WeakMap<LevelDatabase, Storage>()

/**
 * Stores the log and snapshots in an `abstract-level` database: LevelDB in Node.js, IndexedDB in a browser.
 *
 * ```ts
 * const node = raft({ id: 'a', machine, storage: level(new Level('./data/a')) })
 * ```
 *
 * It uses the keys that begin with `raft/`, and writes with `sync: true`. IndexedDB ignores that option, so a power
 * cut can lose acknowledged entries there. Close the database yourself, after the node has stopped.
 *
 * Errors with `StorageError` if the database fails, is damaged or lies among the files of another storage, and with `DirectoryLocked` if another node of this
 * process or another tab uses it.
 */
export function level(database: LevelDatabase): Storage {
  if (typeof (database as Partial<LevelDatabase> | undefined)?.iterator !== 'function') {
    throw new ConfigError(
      'database',
      database,
      "an abstract-level database, such as new Level('./data')",
    )
  }
  if (!storages.has(database)) storages.set(database, createStorage(database))
  return storages.get(database)!
}

function createStorage(database: LevelDatabase): Storage {
  const root = rootOf(database)
  try {
    const guard = guardDirectory(root.location, database.prefix ?? '')
    const storage = storageOn(async () => guard(await open(database)))
    const { location } = root
    if (location === undefined) return storage
    // LevelDB leaves other files in its directory alone.
    const suffix = encodeURIComponent(database.prefix ?? '')
    return withBookmarkFile(storage, () => location, { suffix, syncer: pool })
  } catch (error) {
    // A new database opens itself in a microtask, unless it is closed before.
    if (root.status === 'opening') root.close?.().catch(() => undefined)
    return () => throwError(() => error)
  }
}

const rootOf = (database: LevelDatabase): LevelDatabase =>
  database.location === undefined
    ? ((database.db as LevelDatabase | undefined) ?? database)
    : database

async function open(database: LevelDatabase): Promise<KeyValueStore> {
  await database.open()
  return {
    read: (gte, lte) => database.iterator({ gte, lte, ...ENCODINGS }) as AsyncIterable<StoredPair>,
    write: (changes) => database.batch(changes.map(operationOf), { sync: true, ...ENCODINGS }),
    close: await lockOutOtherTabs(database),
  }
}

const operationOf = ([key, value]: StoreWrite): Operation =>
  value === undefined ? { type: 'del', key } : { type: 'put', key, value }

interface WebLocks {
  request(name: string, options: { signal: AbortSignal }, hold: () => Promise<void>): Promise<void>
}

/** A page that was reloaded may hold its lock for a moment longer. */
const LOCK_TIMEOUT_MS = 2_000

/** LevelDB locks its directory, but all tabs can open one IndexedDB. Returns a function that unlocks. */
async function lockOutOtherTabs(database: LevelDatabase): Promise<() => void> {
  const locks = (globalThis as { navigator?: { locks?: WebLocks } }).navigator?.locks
  const { location } = rootOf(database)
  if (locks === undefined || location === undefined || !('indexedDB' in globalThis)) return () => {}
  const name = location + (database.prefix ?? '')
  const signal = AbortSignal.timeout(LOCK_TIMEOUT_MS)
  return new Promise((resolve, reject) => {
    locks
      .request(`rxraft:${name}`, { signal }, () => new Promise((unlock) => resolve(unlock)))
      .catch((error: Error) => reject(signal.aborted ? new DirectoryLocked(name) : error))
  })
}
