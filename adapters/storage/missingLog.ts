import { StorageError } from '../../lib/protocol/errors.ts'

/** A storage looks for its file at most this often, so that a busy log pays almost nothing for it. */
const LOOK_INTERVAL_MS = 100

/** Rejects with `StorageError` if the file is gone. Returns `undefined` if no look is due. */
type Look = (path: () => string) => Promise<void> | undefined

/** A write to a deleted file succeeds, but the next start would not find it. So a storage looks beside its writes. */
export function lookForLog(files: { isMissing?(path: string): Promise<boolean> }): Look {
  let lookedAt = -Infinity
  return (path) => {
    const now = performance.now()
    if (now - lookedAt < LOOK_INTERVAL_MS) return undefined
    lookedAt = now
    return files.isMissing?.(path()).then((isMissing) => {
      if (!isMissing) return
      throw new StorageError(
        `another program deleted or moved the log ${path()}: ` +
          'move all its files back and start the server again, or replace the server',
      )
    })
  }
}
