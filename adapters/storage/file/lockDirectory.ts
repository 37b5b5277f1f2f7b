import { ConfigError, DirectoryLocked } from '../../../lib/protocol/errors.ts'
import { nodeFileSystem } from '../../disk/fileSystem.ts'
import { realDirectory } from '../../disk/links.ts'
import { makeDirectory } from '../../disk/publish.ts'
import { lockDirectory as acquire } from './lock.ts'

/** The subscriber of a storage, as far as its lock needs it. */
export interface LockOwner {
  /** Once this is true, the next node of this process waits for the lock instead of failing. */
  readonly closed: boolean
  /** Gets `DirectoryLocked` if this process stood still for 15 s, and another host has taken the directory. */
  error(error: unknown): void
}

/**
 * Takes the lock of `file()` for a storage of your own, and creates the directory if it is missing. Resolves with a
 * function that unlocks: call it after the last write has ended. The lock also ends with its process.
 *
 * ```ts
 * storageOn(async () => ({ read, write, close: await lockDirectory('./data/a') }))
 * ```
 *
 * Rejects with `DirectoryLocked` if another node or process has the directory, and with `ConfigError`.
 *
 * @param owner A storage that does not use `storageOn` passes its subscriber, to stop when it loses the lock.
 */
export async function lockDirectory(
  directory: string,
  owner?: LockOwner,
): Promise<() => Promise<void>> {
  if (typeof directory !== 'string' || directory === '') {
    throw new ConfigError('directory', directory, 'a path')
  }
  await makeDirectory(nodeFileSystem, directory)
  const release = await acquire(
    realDirectory(directory),
    () => owner?.closed === true,
    () => owner?.error(new DirectoryLocked(directory)),
  )
  // A second release would free the lock of the next owner.
  let released: Promise<void> | undefined
  return () => (released ??= release())
}
