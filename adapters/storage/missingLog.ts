import { StorageError } from '../../lib/protocol/errors.ts'
import { isNoSuchFile } from '../disk/calls.ts'
import { SLOW_MS } from '../disk/lateness.ts'

/** A storage looks for its file at most this often, so that a busy log pays almost nothing for it. */
const LOOK_INTERVAL_MS = 100

/**
 * Follows a write that began at `begun`. Rejects with `StorageError` if the file is gone, or is another one. Returns
 * `undefined` if no look is due.
 */
export type Look = (begun?: number) => Promise<void> | undefined

/**
 * A write to a deleted or replaced file succeeds, but the next start would not find it. So a storage looks beside its
 * writes whether `path` still names the file that it has just opened. `isSound` says that the disk has just been quick.
 */
export function lookForLog(
  identify: (path: string, isSound: boolean) => Promise<string>,
  path: string,
): Look {
  // Any other error says nothing about the file.
  const current = (isSound: boolean) =>
    identify(path, isSound).catch((error: unknown) => (isNoSuchFile(error) ? null : undefined))
  const opened = current(false)
  let lookedAt = -Infinity
  return (begun = -Infinity) => {
    const now = performance.now()
    if (now - lookedAt < LOOK_INTERVAL_MS) return undefined
    lookedAt = now
    return Promise.all([opened, current(now - begun <= SLOW_MS)]).then(([before, found]) => {
      if (found === null) throw missing(path)
      if (found !== undefined && before !== undefined && found !== before) throw replaced(path)
    })
  }
}

const missing = (path: string): StorageError =>
  new StorageError(
    `another program deleted or moved the log ${path}: ` +
      'move all its files back and start the server again, or replace the server',
  )

const replaced = (path: string): StorageError =>
  new StorageError(
    `another program replaced the log ${path} while the server was running, so the file may lack the latest writes: ` +
      'move all the original files back and start the server again, or replace the server. Stop a server before you move its files',
  )
