import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import {
  ConfigError,
  defaultLog,
  DirectoryLocked,
  messageOf,
  StorageError,
  WrongServer,
  type NodeId,
  type Notice,
} from 'rxraft'
import { inspect, waitForDirectory } from 'rxraft/storage/file'
import type { Shortage } from './persist.ts'
import { firstSaved, parseSaved, type Saved } from './rules/profile.ts'

const FILE = 'replica.json'

export interface Found {
  /** `undefined` for an empty directory. */
  readonly saved?: Saved | undefined
  readonly cluster?: string | undefined
}

/** Longer than supervisors let a process stop. */
const WAIT_MS = 60_000

/** Waits for the process that this one replaces: `pm2 reload` starts the new one first. */
export async function awaitDirectory(
  directory: string,
  log: ((notice: Notice) => void) | false = defaultLog('replica'),
): Promise<void> {
  try {
    await waitForDirectory(directory, { timeout: 0 })
  } catch (error) {
    if (!(error instanceof DirectoryLocked) || error.isHere) throw error
    const message = `${directory} is in use by another process. This replica waits up to ${WAIT_MS / 1_000} s until that one stops`
    if (typeof log === 'function')
      log({ type: 'notice', source: 'storage', code: 'replica-waiting', level: 'warn', message })
    await waitForDirectory(directory, { timeout: WAIT_MS })
  }
}

/** Reads whose directory this is. It may come from `raft()`, a restore or a recovery. */
export async function readDirectory(
  directory: string,
  givenId: NodeId | undefined,
): Promise<Found> {
  if (!existsSync(directory)) return {}
  const { logId, identity, term, cluster } = await inspect(directory)
  // The votes of an id are in its log, so the id is lost with it.
  if (logId === undefined) return {}
  const saved = readSaved(directory)
  const id = identity?.server ?? saved?.id ?? givenId
  if (id === undefined && term > 0)
    throw new ConfigError(
      'id',
      id,
      `given once, because version 0.1 did not write it into ${directory}`,
    )
  if (id === undefined) return { cluster }
  if (givenId !== undefined && givenId !== id) throw new WrongServer(directory, id, givenId)
  if (saved?.id === id) return { saved, cluster }
  return { saved: term > 0 ? firstSaved(id, true) : undefined, cluster }
}

function readSaved(directory: string): Saved | undefined {
  const path = join(directory, FILE)
  try {
    return existsSync(path) ? parseSaved(readFileSync(path, 'utf8').trim()) : undefined
  } catch (cause) {
    const remedy = 'Nothing was changed. If the cluster exists, delete this one file'
    throw new StorageError(`cannot read ${path}: ${messageOf(cause)}. ${remedy}`, { cause })
  }
}

/** Replaces the file atomically. It blocks, which happens a few times in the life of a directory. */
export function writeSaved(directory: string, saved: Saved): Shortage | undefined {
  const path = join(directory, FILE)
  const text = `${JSON.stringify(saved)}\n`
  try {
    // A restart must work on a full disk.
    if (!existsSync(path) || readFileSync(path, 'utf8') !== text) {
      writeFileSync(`${path}.new`, text)
      sync(`${path}.new`, 'r+')
      renameSync(`${path}.new`, path)
    }
    if (process.platform !== 'win32') sync(directory, 'r')
    return undefined
  } catch (cause) {
    const { code, syscall } = cause as NodeJS.ErrnoException
    if (code === 'ENOSPC' || code === 'EDQUOT') return 'space'
    if (code === 'EMFILE' || code === 'ENFILE') return 'descriptor'
    const remedy =
      syscall === 'fsync' && (code === 'EINVAL' || code === 'ENOTSUP') ? CANNOT_SYNC : ''
    throw new StorageError(`cannot write ${path}: ${messageOf(cause)}${remedy}`, { cause })
  }
}

const CANNOT_SYNC =
  '. This file system cannot sync, so a power cut could lose acknowledged writes: use a local disk or a volume'

function sync(path: string, flags: string): void {
  const descriptor = openSync(path, flags)
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}
