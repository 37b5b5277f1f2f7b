import { constants } from 'node:fs'
import { dirname } from 'node:path'
import { alignDown, BLOCK, allocBlocks, alignUp } from './alignedBuffer.ts'
import { alignedPool, canAlign } from './alignedPool.ts'
import { writeAll, type Appending } from './append.ts'
import {
  ask,
  codeOf,
  identify,
  isMissing,
  isNoSuchFile,
  readText,
  thisThread,
  type Caller,
} from './calls.ts'
import { spaceOf, type Blocks } from './freeSpace.ts'
import { realDirectory } from './links.ts'
import { backgroundThread, logThread } from './thread.ts'
import { untilAvailable } from './untilAvailable.ts'
import { copyFile, writeFile, writeTo } from './wholeFiles.ts'

export { codeOf }
// The bundler of declarations refuses an export that destructures.
export const O_RDONLY = constants.O_RDONLY
export const O_WRONLY = constants.O_WRONLY
export const O_RDWR = constants.O_RDWR
export const O_CREAT = constants.O_CREAT
export const O_TRUNC = constants.O_TRUNC
export const O_NONBLOCK = constants.O_NONBLOCK

/** Operations of the file system that the storage uses. Promises reject with the system's error. */
export interface FileSystem extends Appending {
  /** Open flag for writes that bypass the page cache; 0 if the system has none. */
  readonly directFlag: number
  /** Overwrites the beginning of a file, and does not sync. */
  overwrite(fd: number, text: string): Promise<void>

  /** Creates `path` for this user alone, and its missing parents with the usual mode. Resolves with the first one that was missing. */
  makeDirectory(path: string): Promise<string | undefined>
  list(directory: string): Promise<string[]>
  readFile(path: string): Promise<Buffer>
  /** Also reads files that have no size, such as those in `/proc`. */
  readText(path: string): Promise<string>
  /** Does not sync. `flag` is one of Node.js, such as `wx`. */
  writeText(path: string, text: string, flag: string): Promise<void>
  /** Reads up to `length` bytes from `position` on into a new buffer; fewer at the end of the file. */
  read(fd: number, length: number, position: number): Promise<Buffer>
  /** Fills `bytes` from `position` on. Resolves with the number of bytes read: fewer at the end of the file. */
  readFull(fd: number, bytes: Uint8Array, position: number): Promise<number>
  size(path: string): Promise<number>
  /** The hard links of an open file. */
  countLinks(fd: number): Promise<number>
  /** Whether the system says that there is no such file. Never rejects. */
  isMissing?(path: string): Promise<boolean>
  /** Bytes that the file system of `path` has left; 0 if that is unknown. */
  freeSpace(path: string): Promise<number>
  /** The number by which Linux knows the file system of `path`. */
  typeOf(path: string): Promise<number>
  /** Device and inode: equal for all paths of one file. `mayBlock` asks in this thread, which wakes no other. */
  identify(path: string, mayBlock?: boolean): Promise<string>
  realPath(path: string): Promise<string>
  readLink(path: string): Promise<string>
  accessOf(path: string): Promise<{ readonly uid: number; readonly mode: number }>
  changeMode(path: string, mode: number): Promise<void>
  open(path: string, flags: number): Promise<number>
  /** Creates or replaces a file with at least `size` zeros, durably. Writes use `directFlag`. */
  preallocate(path: string, size: number, directFlag: number): Promise<void>
  sync(fd: number): Promise<void>
  truncate(fd: number, length: number): Promise<void>
  close(fd: number): Promise<void>
  rename(from: string, to: string): Promise<void>
  copy(from: string, to: string): Promise<void>
  remove(path: string): Promise<void>
}

interface Stats {
  readonly nlink: number
  readonly mode: number
  readonly size: number
}

const writeOn =
  (caller: Caller): FileSystem['write'] =>
  (fd, bytes, offset, length, position, done, followUp) =>
    caller.call('write', [fd, bytes, offset, length, position], done, followUp)

export const fileSystemOn = (caller: Caller): FileSystem => ({
  // Windows lacks the flag, and macOS leaves the data in the drive's cache. `datasync` works on both.
  durableFlag: process.platform === 'linux' ? constants.O_DSYNC : 0,
  // The log is read only at the next start. Caching its pages would cost memory and copies for nothing.
  directFlag: process.platform === 'linux' && canAlign() ? constants.O_DIRECT : 0,
  write: writeOn(caller),
  datasync: (fd, done, followUp) => caller.call('fdatasync', [fd], done, followUp),
  overwrite: (fd, text) => writeTo(caller, fd, text, 0),
  makeDirectory: (path) => makeDirectory(caller, path),
  list: (directory) => ask(caller, 'readdir', directory),
  readFile: (path) => readFile(caller, path),
  readText: (path) => readText(caller, path),
  writeText: (path, text, flag) => writeFile(caller, path, text, flag),
  read: (fd, length, position) => read(caller, fd, length, position),
  readFull: (fd, bytes, position) => readFull(caller, fd, bytes, position),
  size: async (path) => (await ask<Stats>(caller, 'stat', path)).size,
  countLinks: async (fd) => (await ask<Stats>(caller, 'fstat', fd)).nlink,
  isMissing: (path) => isMissing(caller, path),
  freeSpace: async (path) => spaceOf(await ask(caller, 'statfs', path))?.free ?? 0,
  typeOf: async (path) => (await ask<Blocks>(caller, 'statfs', path)).type,
  identify: (path, mayBlock) => identify(mayBlock ? thisThread : caller, path),
  realPath: (path) => ask(caller, 'realpath', path),
  readLink: (path) => ask(caller, 'readlink', path),
  accessOf: (path) => ask(caller, 'stat', path),
  changeMode: (path, mode) => ask(caller, 'chmod', path, mode),
  open: (path, flags) => ask(caller, 'open', path, flags),
  preallocate: (path, size, directFlag) => preallocate(caller, path, size, directFlag),
  sync: (fd) => ask(caller, 'fsync', fd),
  truncate: (fd, length) => ask(caller, 'ftruncate', fd, length),
  close: (fd) => ask(caller, 'close', fd),
  rename: (from, to) =>
    untilAvailable(() => ask(caller, 'rename', from, to), { pauseAfter: whileOpenElsewhere }),
  copy: (from, to) => copyFile(caller, from, to),
  remove: (path) => ask(caller, 'unlink', path),
})

/** For short calls that a commit, a vote or a start waits for. A long one would delay every log of the process. */
export const nodeFileSystem = fileSystemOn(logThread)

/** For long calls, such as those of a snapshot. */
export const backgroundFileSystem = fileSystemOn(backgroundThread)

/** The same for files that stay open. A thread lives as long as its files, so the log's thread opens and closes them. */
export const snapshotFileSystem: FileSystem = {
  ...backgroundFileSystem,
  open: (path, flags) => nodeFileSystem.open(path, flags),
}

/** For tools that no node waits for. */
export const poolFileSystem = fileSystemOn(alignedPool)

/** Skips all waiting for the disk: a power loss may lose what was written. */
export const withoutSync = (files: FileSystem): FileSystem => ({
  ...files,
  durableFlag: 0,
  directFlag: 0,
  skipsSync: true,
  datasync: (_fd, done) => done(null),
  sync: () => Promise.resolve(),
})

/** Removes a file. A missing file is no error: an earlier attempt may have removed it and still failed. */
export async function removeIfThere(files: FileSystem, path: string): Promise<void> {
  await files.remove(path).catch((error: unknown) => {
    if (!isNoSuchFile(error)) throw error
  })
}

/** Resolves with `undefined` for a missing file. */
export const readIfThere = (files: FileSystem, path: string): Promise<string | undefined> =>
  files.readText(path).catch((error: unknown) => {
    if (!isNoSuchFile(error)) throw error
    return undefined
  })

/** Turns a call with a callback into a promise. */
export function promisify(call: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    call((error) => (error === null ? resolve() : reject(error))),
  )
}

/** Windows refuses a rename while a virus scanner or `rxraft inspect` reads the target, so it waits up to 5 s for them. */
const whileOpenElsewhere = (error: unknown, failures: number): number | undefined =>
  process.platform === 'win32' &&
  ['EPERM', 'EACCES', 'EBUSY'].includes(codeOf(error)) &&
  failures <= 100
    ? 50
    : undefined

/** Write zeros in small steps: appends pass between them. */
const ZEROS_BYTES = 1 << 20

async function preallocate(
  caller: Caller,
  path: string,
  size: number,
  directFlag: number,
): Promise<void> {
  const zeros = allocBlocks(Math.min(size, ZEROS_BYTES))
  const fd = await ask<number>(caller, 'open', path, O_WRONLY | O_CREAT | O_TRUNC | directFlag)
  try {
    for (let at = 0; at < size;) {
      // Begin with a single block, the shortest write of the log. Disks with larger sectors refuse it with
      // this flag.
      const length = at === 0 ? BLOCK : Math.min(ZEROS_BYTES, alignUp(size - at))
      const step = zeros.subarray(0, length)
      await promisify((done) => writeAll({ write: writeOn(caller) }, fd, step, at, done))
      at += length
      // Direct writes leave nothing to flush, and on a slow disk these syncs would take seconds of a first start.
      if (directFlag === 0) await ask(caller, 'fdatasync', fd)
    }
    await ask(caller, 'fsync', fd)
  } finally {
    await ask(caller, 'close', fd)
  }
}

/** Reads a whole file into a buffer of its own, because the log's batches stay views of it. */
async function readFile(caller: Caller, path: string): Promise<Buffer> {
  const fd = await ask<number>(caller, 'open', path, O_RDONLY)
  try {
    return await read(caller, fd, (await ask<Stats>(caller, 'fstat', fd)).size, 0)
  } finally {
    await ask(caller, 'close', fd)
  }
}

/** A log has every command in plain text. */
export const OWNER_ONLY = 0o700

/** The umask narrows it. A parent may come to hold the files of other users. */
const USUAL_MODE = 0o777

/** The parents that this thread has created. A database below the log's directory may open first, or the other way round. */
const newParents = new Set<string>()

/** Creates one level at a time: Node's recursive `mkdir` never ends below `/proc` or a deleted directory. */
async function makeDirectory(
  caller: Caller,
  path: string,
  newMode = OWNER_ONLY,
): Promise<string | undefined> {
  const parent = dirname(path)
  const hasParent =
    parent === path || (await ask(caller, 'stat', parent).then(Boolean, () => false))
  const first = hasParent ? undefined : await makeDirectory(caller, parent, USUAL_MODE)
  try {
    await ask(caller, 'mkdir', path, newMode)
    if (newMode === USUAL_MODE) newParents.add(realDirectory(path))
    return first ?? path
  } catch (error) {
    const { mode } = await ask<Stats>(caller, 'stat', path).catch(async (failure: unknown) => {
      if (codeOf(error) !== 'EEXIST') throw error
      // That the directory exists is no cause of a failure.
      if (!isNoSuchFile(failure)) throw failure
      const target = await ask<string>(caller, 'readlink', path).catch(() => undefined)
      if (target === undefined) throw error
      const message = `${path} is a link to ${target}, which does not exist: mount its volume, or create that directory`
      throw Object.assign(new Error(message), { code: 'EEXIST' })
    })
    if ((mode & constants.S_IFMT) !== constants.S_IFDIR) throw error
    // A file system without modes refuses the change.
    if (newMode === OWNER_ONLY && newParents.size > 0 && newParents.delete(realDirectory(path)))
      await ask(caller, 'chmod', path, OWNER_ONLY).catch(() => undefined)
    return first
  }
}

async function read(caller: Caller, fd: number, length: number, position: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length)
  return bytes.subarray(0, await readFull(caller, fd, bytes, position))
}

/** Bytes per read call. The system's limit is 2 GiB. */
const MAX_READ_BYTES = 1 << 28

/**
 * After a short read, direct I/O has to continue at a block border. Two reads that end at the same byte mean
 * the end of the file.
 */
async function readFull(
  caller: Caller,
  fd: number,
  bytes: Uint8Array,
  position: number,
): Promise<number> {
  for (let filled = 0; ;) {
    const from = alignDown(filled)
    const length = Math.min(MAX_READ_BYTES, bytes.length - from)
    const end = from + (await ask<number>(caller, 'read', fd, bytes, from, length, position + from))
    if (end === bytes.length || end <= filled) return end
    filled = end
  }
}
