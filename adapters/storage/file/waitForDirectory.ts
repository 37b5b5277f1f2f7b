import { timer } from 'rxjs'
import { ConfigError, DirectoryLocked } from '../../../lib/protocol/errors.ts'
import { nodeFileSystem } from '../../disk/fileSystem.ts'
import { untilAvailable } from '../../disk/untilAvailable.ts'
import { lockDirectory } from './lock.ts'
import { checkNames } from '../../../lib/options/names.ts'

const RETRY_MS = 20

/**
 * Resolves when no node uses the directory. A process that replaces another calls it before `node.connect()`:
 * `node.stop()` releases the directory last, so the old node's port and database are free too.
 *
 * Rejects with `DirectoryLocked` after `timeout` ms (default 30,000), and with `ConfigError`.
 */
export async function waitForDirectory(
  directory: string,
  options: { readonly timeout?: number } = {},
): Promise<void> {
  checkNames('waitForDirectory', options)
  const { timeout = 30_000 } = options
  if (typeof directory !== 'string' || directory === '') {
    throw new ConfigError('directory', directory, 'a path')
  }
  if (!(timeout >= 0)) throw new ConfigError('timeout', timeout, '0 or more milliseconds')
  if (await nodeFileSystem.isMissing!(directory)) return
  let isLate = false
  const deadline = timer(Math.min(timeout, 2 ** 31 - 1)).subscribe(() => (isLate = true))
  const release = await untilAvailable(() => lockDirectory(directory, () => false), {
    pauseAfter: (error) => (error instanceof DirectoryLocked && !isLate ? RETRY_MS : undefined),
  }).finally(() => deadline.unsubscribe())
  await release()
}
