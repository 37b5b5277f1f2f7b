import { StorageError } from '../../lib/protocol/errors.ts'
import { askHere, callHere } from '../disk/calls.ts'

// `level()` also runs in browsers, so this file imports nothing of Node.js.

/** The storages that keep a log in a directory. */
export type StorageName = 'file' | 'lmdb' | 'level'

/** LevelDB pads its numbers to six digits, so it writes no such name itself. */
export const isSegment = (name: string): boolean => /^0\d{7}\.log$/.test(name)

export const isOfLevel = (name: string): boolean => /^(CURRENT|MANIFEST-\d+)$/.test(name)

const hasKeysOfLevel = (name: string): boolean => /^\d+\.(log|ldb|sst)$/.test(name)

/** An application may keep a database of its own beside the log. Only one with keys of a log counts. */
const HAS_LOG: Record<StorageName, (directory: string, names: readonly string[]) => boolean> = {
  file: (directory, names) =>
    names.some((name) => isSegment(name) || /^snapshot-\d+\.(snap|state)$/.test(name)) ||
    (names.includes('identity') && contains(`${directory}/identity`, '"initialMembers"')),
  lmdb: (directory, names) =>
    names.includes('data.mdb') && contains(`${directory}/data.mdb`, 'raft/state'),
  level: (directory, names) => names.some(isOfLevel) && levelMentions(directory, names, 'raft/'),
}

/**
 * Throws `StorageError` if the files `names` hold the log of another storage. A node would start empty beside that log,
 * and could vote twice in a term.
 */
export function refuseOtherLog(
  own: StorageName,
  directory: string,
  names: readonly string[],
): void {
  for (const [other, hasLog] of Object.entries(HAS_LOG)) {
    if (other === own || !hasLog(directory, names)) continue
    throw new StorageError(
      `${directory} has a log of ${other}(), which ${own}() cannot read. ` +
        `Keep ${other}(), or replace this server by one with another id and an empty directory`,
    )
  }
}

/** Whether a file of LevelDB has a key with this text, or its deletion. */
export const levelMentions = (directory: string, names: readonly string[], text: string): boolean =>
  names.some((name) => hasKeysOfLevel(name) && contains(`${directory}/${name}`, text))

const READ_BYTES = 1 << 20

/** This blocks, but only a storage without a log of its own searches. */
function contains(path: string, text: string): boolean {
  // An open database deletes files at any time.
  if (callHere('stat', [path]) === undefined) return false
  const bytes = Buffer.alloc(READ_BYTES + Buffer.byteLength(text))
  const fd = askHere<number>('open', path, 'r')
  try {
    for (let at = 0; ; at += READ_BYTES) {
      const length = askHere<number>('read', fd, bytes, 0, bytes.length, at)
      if (bytes.subarray(0, length).includes(text)) return true
      if (length < bytes.length) return false
    }
  } finally {
    askHere('close', fd)
  }
}
