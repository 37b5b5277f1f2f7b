import { join } from 'node:path'
import type * as Lmdb from 'lmdb'
import { Observable, type Subscriber } from 'rxjs'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { DiskEvent } from '../../lib/protocol/storage.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import { messageWithFlag } from '../permissions.ts'
import { checkNode } from '../runtime.ts'
import type { KeyValueStore, StoreWrite } from './custom/keyValueStore.ts'
import { storageOn } from './custom/storageOn.ts'
import { poolFileSystem } from '../disk/fileSystem.ts'
import { syncDirectory } from '../disk/publish.ts'
import { lockDirectory } from './file/lockDirectory.ts'
import { lookForLog } from './missingLog.ts'
import { checkFile } from './lmdb/checkFile.ts'
import { waitForFirstSpace, waitForSpace } from './lmdb/waitForSpace.ts'
import { isSegment, refuseOtherLog } from './otherLogs.ts'
import { pool, PRIVATE_FILE } from '../disk/calls.ts'
import { withBookmarkFile } from './bookmarkFile.ts'
import { pinDirectory } from './pinDirectory.ts'

type Database = Lmdb.RootDatabase<Uint8Array, string>

/**
 * Stores the log and snapshots in LMDB, in a directory that it creates if it is missing. It needs the package `lmdb`.
 *
 * ```ts
 * const node = raft({ id: 'a', machine, storage: lmdb('./data/a') })
 * ```
 *
 * Errors with `DirectoryLocked` if another node or process uses the directory, and with `StorageError` if the database
 * fails or is damaged, or if the directory has the log of another storage. Waits while the disk is full. Throws `ConfigError`.
 */
export function lmdb(directory: string): Storage {
  checkNode()
  if (typeof directory !== 'string' || directory === '') {
    throw new ConfigError('directory', directory, 'a path')
  }
  const library = loadLibrary()
  const path = pinDirectory(directory)
  const storage: Storage = (request$) =>
    new Observable<DiskEvent>((subscriber) =>
      storageOn(() => open(library, path(), subscriber))(request$).subscribe(subscriber),
    )
  return withBookmarkFile(storage, path, { syncer: pool })
}

function loadLibrary(): typeof Lmdb {
  // A bundle in CommonJS has no `import.meta.url`. Bundlers would try to follow an imported `createRequire`.
  const load = process.getBuiltinModule('node:module').createRequire(import.meta.url || __filename)
  try {
    return load('lmdb') as typeof Lmdb
  } catch (error) {
    const [reason] = messageWithFlag(error).split('\n')
    throw new ConfigError('the package lmdb', reason, 'installed: npm install lmdb')
  }
}

/** LMDB lets any number of processes write, so the lock comes first. */
async function open(
  library: typeof Lmdb,
  directory: string,
  owner: Subscriber<DiskEvent>,
): Promise<KeyValueStore> {
  const unlock = await lockDirectory(directory, owner)
  let database: Database | undefined
  const close = async (): Promise<void> => {
    await Promise.resolve(database?.close()).finally(unlock)
  }
  try {
    const names = await poolFileSystem.list(directory)
    if (!names.includes('data.mdb') || names.some(isSegment))
      refuseOtherLog('lmdb', directory, names)
    checkFile(directory)
    if (!names.includes('lock.mdb')) await waitForFirstSpace(directory, owner)
    const opened: Database = (database = library.open({
      path: directory,
      // By default, a path with a dot names a file.
      noSubdir: false,
      encoding: 'binary',
      // By default, a write resolves before the disk has it.
      overlappingSync: false,
      // A batch for each turn has a promise of its own, whose rejection on a full disk would end the process.
      eventTurnBatching: false,
      // The types of the package lack this option.
      ...{ permissionsMode: PRIVATE_FILE },
    }))
    await syncDirectory(poolFileSystem, directory)
    const commit = waitForSpace(directory, owner, (changes) => write(opened, changes))
    const look = lookForLog((file) => poolFileSystem.identify(file), join(directory, 'data.mdb'))
    return {
      read: (start, end) =>
        opened.getRange({ start, end, inclusiveEnd: true }).map(({ key, value }) => [key, value]),
      write: (changes) => commit(changes).then(() => look()),
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

async function write(database: Database, changes: readonly StoreWrite[]): Promise<void> {
  try {
    await database.batch(() => {
      for (const [key, value] of changes)
        void (value === undefined ? database.remove(key) : database.put(key, value))
    })
  } catch (error) {
    // The reason of a failed commit is the rejection of a second promise.
    await (error as { commitError?: Promise<never> }).commitError
    throw error
  }
}
