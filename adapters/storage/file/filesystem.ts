import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { StorageError } from '../../../lib/protocol/errors.ts'
import { alignDown, BLOCK, allocAligned, alignUp } from './alignedBuffer.ts'
import { diskSpace } from './freeSpace.ts'
import { rename } from './rename.ts'

type Done = (error: Error | null) => void

/**
 * Operations of the file system that the storage uses. Promises reject with the system's error.
 *
 * `write` and `datasync` are on the hot path. They take callbacks, because a promise costs more than a small
 * write.
 */
export interface FileSystem {
  /** Open flag that makes each write durable before it returns; 0 if a write needs a `datasync` after it. */
  readonly durableFlag: number
  /** Open flag for writes that bypass the page cache; 0 if the system has none. */
  readonly directFlag: number
  /** May write fewer than `length` bytes. */
  write(
    fd: number,
    bytes: Uint8Array,
    offset: number,
    length: number,
    position: number,
    done: (error: Error | null, written: number) => void,
  ): void
  datasync(fd: number, done: Done): void

  /** Creates `path` and its missing parents. Resolves with the first directory that was missing. */
  makeDirectory(path: string): Promise<string | undefined>
  list(directory: string): Promise<string[]>
  readFile(path: string): Promise<Buffer>
  /** Reads up to `length` bytes from `position` on into a new buffer; fewer at the end of the file. */
  read(fd: number, length: number, position: number): Promise<Buffer>
  /** Fills `bytes` from `position` on. Resolves with the number of bytes read: fewer at the end of the file. */
  readFull(fd: number, bytes: Uint8Array, position: number): Promise<number>
  size(path: string): Promise<number>
  /** Whether the system says that there is no such file. Never rejects. */
  isMissing?(path: string): Promise<boolean>
  /** Bytes that the file system of `path` has left; 0 if that is unknown. */
  freeSpace(path: string): Promise<number>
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

/** Bytes per read call. The system's limit is 2 GiB. */
const MAX_READ_BYTES = 1 << 28

/** The file system of Node.js. */
export const nodeFileSystem: FileSystem = {
  // Windows lacks the flag, and macOS leaves the data in the drive's cache. `datasync` works on both.
  durableFlag: process.platform === 'linux' ? fs.constants.O_DSYNC : 0,
  // The log is read only at the next start. Caching its pages would cost memory and copies for nothing.
  directFlag: process.platform === 'linux' ? fs.constants.O_DIRECT : 0,
  write: fs.write,
  datasync: fs.fdatasync,
  makeDirectory,
  list: (directory) => fs.promises.readdir(directory),
  readFile,
  read,
  readFull,
  size: async (path) => (await fs.promises.stat(path)).size,
  isMissing: (path) =>
    fs.promises.stat(path).then(
      () => false,
      (error: unknown) => (error as NodeJS.ErrnoException).code === 'ENOENT',
    ),
  freeSpace: async (path) => (await diskSpace(path))?.free ?? 0,
  open: (path, flags) =>
    new Promise((resolve, reject) =>
      fs.open(path, flags, (error, fd) => (error === null ? resolve(fd) : reject(error))),
    ),
  preallocate,
  sync: (fd) => promisify((done) => fs.fsync(fd, done)),
  truncate: (fd, length) => promisify((done) => fs.ftruncate(fd, length, done)),
  close: (fd) => promisify((done) => fs.close(fd, done)),
  rename,
  copy: (from, to) => fs.promises.copyFile(from, to),
  remove: (path) => fs.promises.unlink(path),
}

/** Write zeros in small steps: flushing them all at once would delay every append. */
const ZEROS_BYTES = 1 << 20
let zeros: Buffer | undefined

async function preallocate(path: string, size: number, directFlag: number): Promise<void> {
  const { O_WRONLY, O_CREAT, O_TRUNC } = fs.constants
  const handle = await fs.promises.open(path, O_WRONLY | O_CREAT | O_TRUNC | directFlag)
  zeros ??= allocAligned(ZEROS_BYTES)
  try {
    for (let at = 0; at < size;) {
      // Begin with a single block, the shortest write of the log. Disks with larger sectors refuse it with
      // this flag.
      const length = at === 0 ? BLOCK : Math.min(ZEROS_BYTES, alignUp(size - at))
      at += alignDown((await handle.write(zeros, 0, length, at)).bytesWritten)
      // Direct writes leave nothing to flush, and on a slow disk these syncs would take seconds of a first start.
      if (directFlag === 0) await handle.datasync()
    }
    await handle.sync()
  } finally {
    await handle.close()
  }
}

/** Skips all waiting for the disk: a power loss may lose what was written. */
export const withoutSync = (files: FileSystem): FileSystem => ({
  ...files,
  durableFlag: 0,
  directFlag: 0,
  datasync: (_fd, done) => done(null),
  sync: () => Promise.resolve(),
})

/** Whether the disk is full. A smaller write may still succeed, and so may a later one. */
export function isFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOSPC' || code === 'EDQUOT'
}

/** Removes a file. A missing file is no error: an earlier attempt may have removed it and still failed. */
export async function removeIfThere(files: FileSystem, path: string): Promise<void> {
  await files.remove(path).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  })
}

/** Makes a file durable. Opens it for writing, as Windows requires. */
export const syncFile = (files: FileSystem, path: string): Promise<void> =>
  syncPath(files, path, fs.constants.O_RDWR)

async function syncPath(files: FileSystem, path: string, flags: number): Promise<void> {
  const fd = await files.open(path, flags)
  try {
    await files.sync(fd)
  } finally {
    await files.close(fd)
  }
}

/** Makes new and renamed files of a directory durable. Windows does so by itself and refuses the call. */
export async function syncDirectory(files: FileSystem, directory: string): Promise<void> {
  if (process.platform === 'win32') return
  await syncPath(files, directory, fs.constants.O_RDONLY).catch((cause: unknown) => {
    const { code = '' } = cause as NodeJS.ErrnoException
    if (!['EINVAL', 'ENOTSUP'].includes(code)) throw cause
    throw new StorageError(
      `the file system of ${directory} cannot sync a directory (${code}), so a power cut could lose acknowledged writes. ` +
        'Some network drives and shared folders of virtual machines lack this: use a local disk or a volume',
      { cause },
    )
  })
}

/** Turns a call with a callback into a promise. */
export function promisify(call: (done: Done) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    call((error) => (error === null ? resolve() : reject(error))),
  )
}

/** Reads a whole file into a buffer of its own, because the log's batches stay views of it. */
async function readFile(path: string): Promise<Buffer> {
  const handle = await fs.promises.open(path, 'r')
  try {
    const { size } = await handle.stat()
    const bytes = Buffer.allocUnsafeSlow(size)
    let offset = 0
    while (offset < size) {
      const length = Math.min(MAX_READ_BYTES, size - offset)
      const { bytesRead } = await handle.read(bytes, offset, length, offset)
      if (bytesRead === 0) break
      offset += bytesRead
    }
    return bytes.subarray(0, offset)
  } finally {
    await handle.close()
  }
}

/** Creates one level at a time: Node's recursive `mkdir` never ends below `/proc` or a deleted directory. */
async function makeDirectory(path: string): Promise<string | undefined> {
  const parent = dirname(path)
  const first = parent === path || fs.existsSync(parent) ? undefined : await makeDirectory(parent)
  try {
    await fs.promises.mkdir(path)
    return first ?? path
  } catch (error) {
    const found = await fs.promises.stat(path).catch(() => undefined)
    if (found?.isDirectory() === true) return first
    throw error
  }
}

async function read(fd: number, length: number, position: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length)
  return bytes.subarray(0, await readFull(fd, bytes, position))
}

/**
 * After a short read, direct I/O has to continue at a block border. Two reads that end at the same byte mean
 * the end of the file.
 */
function readFull(fd: number, bytes: Uint8Array, position: number): Promise<number> {
  const { length } = bytes
  return new Promise((resolve, reject) => {
    const next = (filled: number): void => {
      const from = alignDown(filled)
      fs.read(fd, bytes, from, length - from, position + from, (error, count) => {
        if (error !== null) reject(error)
        else if (from + count === length || from + count <= filled) resolve(from + count)
        else next(from + count)
      })
    }
    next(0)
  })
}
