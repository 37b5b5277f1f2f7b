// A snapshot is the main file, then the WAL if the main file lacks a part of it, then the sizes of both.
import { createReadStream, createWriteStream, existsSync, promises as fs } from 'node:fs'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { StorageError } from '../../../lib/protocol/errors.ts'
import type { DurableSnapshot } from '../../../lib/types/durableMachine.ts'
import { nodeFileSystem } from '../../disk/fileSystem.ts'
import { syncDirectory, syncFile } from '../../disk/publish.ts'
import { unobserved } from '../../unobserved.ts'
import { Checkpointer } from './checkpointer.ts'
import type { Driver } from './drivers.ts'
import { releaseFiles } from './releaseFiles.ts'
import type { Waits } from './waits.ts'

/** The first bytes of a file. */
interface Prefix {
  readonly file: fs.FileHandle
  readonly size: number
}

const TRAILER_BYTES = 16

type Read = (offset: number, length: number) => Promise<Uint8Array>

export function trailerOf(mainSize: number, walSize: number): Buffer {
  const trailer = Buffer.alloc(TRAILER_BYTES)
  trailer.writeBigUInt64BE(BigInt(mainSize), 0)
  trailer.writeBigUInt64BE(BigInt(walSize), 8)
  return trailer
}

export function snapshotOf(main: Prefix, wal: Prefix, close: () => void): DurableSnapshot {
  const trailer = trailerOf(main.size, wal.size)
  const end = main.size + wal.size
  const read: Read = async (offset, length) => {
    const bytes = new Uint8Array(length)
    let at = offset
    while (at < Math.min(end, offset + length)) {
      const [{ file, size }, position] = at < main.size ? [main, at] : [wal, at - main.size]
      const count = Math.min(size - position, offset + length - at)
      const { bytesRead } = await file.read(bytes, at - offset, count, position)
      if (bytesRead === 0)
        throw new StorageError(`a file of the database ends at ${position} of ${size} bytes`)
      at += bytesRead
    }
    if (at >= end) trailer.copy(bytes, at - offset, at - end)
    return bytes
  }
  const size = end + TRAILER_BYTES
  return { size, read: readingAhead(size, read), close }
}

/** Reads the next chunk while the last one travels. Commands wait as long as the node waits for a chunk. */
function readingAhead(size: number, read: Read): Read {
  let ahead: { offset: number; length: number; bytes: Promise<Uint8Array> } | undefined
  return (offset, length) => {
    const isRead = ahead?.offset === offset && ahead.length === length
    const bytes = isRead ? ahead!.bytes : read(offset, length)
    const next = offset + length
    ahead =
      next + length > size
        ? undefined
        : { offset: next, length, bytes: unobserved(read(next, length)) }
    return bytes
  }
}

/** Turns the staged snapshot into a durable database. From its last rename on, every start completes the restore. */
export async function sealStaged(path: string, driver: Driver, waits: Waits): Promise<void> {
  const staged = `${path}-staged`
  const [mainSize, walSize] = await waits.run(() => sizesIn(staged))
  if (walSize > 0) {
    const range = { start: mainSize, end: mainSize + walSize - 1 }
    await waits.run(() =>
      pipeline(createReadStream(staged, range), createWriteStream(`${staged}-wal`)),
    )
  }
  await waits.run(() => fs.truncate(staged, mainSize))
  if (walSize > 0) {
    const checkpointer = new Checkpointer(driver, staged, waits)
    await checkpointer.run('truncate').finally(() => checkpointer.close())
  }
  await waits.run(() => syncFile(nodeFileSystem, staged))
  await waits.run(() => nodeFileSystem.rename(staged, `${path}-restored`))
}

async function sizesIn(staged: string): Promise<[main: number, wal: number]> {
  const file = await fs.open(staged)
  try {
    const end = (await file.stat()).size - TRAILER_BYTES
    const { buffer } = await file.read(
      Buffer.alloc(TRAILER_BYTES),
      0,
      TRAILER_BYTES,
      Math.max(0, end),
    )
    const [main, wal] = [Number(buffer.readBigUInt64BE(0)), Number(buffer.readBigUInt64BE(8))]
    if (main > 0 && main + wal === end) return [main, wal]
    throw new StorageError(
      `${staged} is no whole snapshot of SQLite: run the same machine on all servers`,
    )
  } finally {
    await file.close()
  }
}

/** Puts a sealed database in place, and drops an unsealed one. The database must be closed. */
export async function completeRestore(path: string, driver: Driver): Promise<void> {
  const remove = (...endings: string[]) =>
    Promise.all(endings.map((ending) => fs.rm(path + ending, { force: true })))
  await remove('-staged', '-staged-wal', '-staged-shm')
  if (!existsSync(`${path}-restored`)) return
  if (existsSync(path)) await releaseFiles(driver.name)
  const syncNames = () => syncDirectory(nodeFileSystem, dirname(path))
  await syncNames()
  // SQLite would apply the old WAL to the new file.
  await remove('-wal', '-shm')
  await syncNames()
  await nodeFileSystem.rename(`${path}-restored`, path)
  await syncNames()
}
