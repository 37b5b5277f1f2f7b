import { ask, askHere, hasFiles, identify, isMissing, openInPlace, pool } from '../../disk/calls.ts'
import { closeToOthers } from '../../disk/privateFiles.ts'
import { writeTo } from '../../disk/wholeFiles.ts'
import type { KeyValueStore } from '../custom/keyValueStore.ts'
import { damaged, readJson, readRecord, sealJson } from '../custom/records.ts'
import { STATE } from '../custom/storedLog.ts'
import { lookForLog } from '../missingLog.ts'
import { isOfLevel, isSegment, levelMentions, refuseOtherLog } from '../otherLogs.ts'

const WRITES = 'raft/writes'
const DIGITS = 16

/** Guards each use of a database. */
type GuardStore = (store: KeyValueStore) => Promise<KeyValueStore>

/**
 * LevelDB opens without an error if its journal is emptied or cut short. So a key counts the writes, and a file beside
 * the database repeats that count. The file needs no sync: a crash can only leave it behind.
 *
 * Throws `StorageError` for a directory of `file()`, whose segments LevelDB would delete as old journals. In a browser,
 * or for a database without files, the guard does nothing.
 */
export function guardDirectory(directory: string | undefined, prefix: string): GuardStore {
  if (!hasFiles() || directory === undefined) return (store) => Promise.resolve(store)
  const list = (): string[] =>
    askHere<{ isDirectory(): boolean } | undefined>('stat', directory, {
      throwIfNoEntry: false,
    })?.isDirectory()
      ? askHere('readdir', directory)
      : []
  const name = `rxraft${Buffer.from(prefix).toString('hex')}.writes`
  const path = `${directory}/${name}`
  const before = list()
  refuseOtherLog('level', directory, before.filter(isSegment))
  // `destroy()` of LevelDB deletes only its own files.
  if (!before.some((file) => file === 'LOCK' || isOfLevel(file)))
    askHere('rm', path, { force: true })

  return async (store) => {
    const names = list()
    if (!names.some(isOfLevel)) return store
    // LevelDB creates further files at any time, and takes no mode for them.
    await closeToOthers(pool, directory)
    const isEmpty = (await readRecord(store, STATE)) === undefined
    if (isEmpty) refuseOtherLog('level', directory, names)
    let { writes } = (await readJson<{ writes: number }>(store, WRITES)) ?? { writes: 0 }
    const noted = (await isMissing(pool, path))
      ? 0
      : Number(await ask(pool, 'readFile', path, 'latin1'))
    // After `clear()`, the files still have the deletions.
    const isCleared = () =>
      isEmpty && writes === 0 && levelMentions(directory, names, `${prefix}raft/`)
    if (writes < noted && !isCleared()) {
      throw damaged(
        `${directory} has ${writes} of the ${noted} writes that ${path} counts, so a file of LevelDB was emptied or cut short. ` +
          'Delete that count only if you have cleared the database on purpose',
      )
    }
    const real = await ask<string>(pool, 'realpath', directory)
    const fd = await openInPlace(pool, path)
    // A database may replace CURRENT itself, so the count stands for its identity.
    const count = `${real}/${name}`
    const look = lookForLog(
      (file) => identify(pool, file).then(() => identify(pool, count)),
      `${real}/CURRENT`,
    )
    return {
      ...store,
      async write(changes) {
        await store.write([...changes, [WRITES, sealJson({ writes: ++writes })]])
        await writeTo(pool, fd, String(writes).padStart(DIGITS, '0'), 0)
        await look()
      },
      async close() {
        await ask(pool, 'close', fd)
        return store.close?.()
      },
    }
  }
}
