import { readdirSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import {
  chunksOf,
  mark,
  read,
  snapshotIn,
  someBytes,
  write,
} from '../../../extensions/testing/laws/storage/chunks.ts'
import {
  batch,
  entriesOf,
  logAfter,
  reopen,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { storageLaws } from '../../../extensions/testing/laws/storage/storageLaws.ts'
import { released, temporaryDirectories } from './directories.ts'
import { faulty, systemError, type Change } from './faulty.ts'
import { itOfVariant } from '../../support/releaseTier.ts'

const directory = temporaryDirectories()
const SEGMENT = 16 << 10

/** Adds the rule of Windows: no rename onto an open file. `open` has the paths of all open files. */
function likeWindows(files: FileSystem, open = new Map<number, string>()): FileSystem {
  return {
    ...files,
    open: async (path, flags) => {
      const fd = await files.open(path, flags)
      open.set(fd, path)
      return fd
    },
    close: (fd) => (open.delete(fd) ? files.close(fd) : Promise.reject(systemError('EBADF'))),
    rename: (from, to) =>
      [...open.values()].includes(to)
        ? Promise.reject(systemError('EPERM'))
        : files.rename(from, to),
  }
}

/** A storage whose disk is full for the change in `disk.refuses`. */
function onWindows(path: string) {
  const disk = { refuses: undefined as Change | undefined, refusals: 0 }
  const open = new Map<number, string>()
  const files = faulty(
    (change) => (change === disk.refuses ? (disk.refusals++, 'fails') : 'works'),
    { code: 'ENOSPC' },
  )
  return { disk, open, node: run(fileStorage(likeWindows(files, open), path, SEGMENT)) }
}

describe('file without renames onto open files fulfils the contract of a storage', () => {
  storageLaws(itOfVariant, () => fileStorage(likeWindows(nodeFileSystem), directory(), SEGMENT))
})

describe('without renames onto open files', () => {
  const saves = [1, 2].map((index) => save(index, 1, 'a', batch(index, 1, ['x'])))

  it.each([
    ['goes on in a copy of its segment', 2],
    ['can be closed while it waits, and closes each file once', 1],
  ])('a log on a full disk %s', async (_, count) => {
    const path = directory()
    const { disk, open, node } = onWindows(path)
    node.save$.next(saves[0]!)
    await node.acknowledged(1)
    disk.refuses = 'write'
    node.save$.next(saves[1]!)
    await expect.poll(() => node.notices.map(({ code }) => code)).toEqual(['no-space'])
    if (count === 2) {
      disk.refuses = undefined
      await node.acknowledged(2)
    }
    node.stop()
    await released(path)
    expect([...open.values()]).toEqual([])
    expect(readdirSync(path)).not.toContain('00000002.log.new')
    const { batches } = await reopen(fileStorage(nodeFileSystem, path, SEGMENT))
    expect(entriesOf(batches)).toEqual(logAfter(saves.slice(0, count)))
  })

  const [first, second] = [someBytes(1000), someBytes(2000, 1)]

  async function withSnapshot() {
    const path = directory()
    const storage = onWindows(path)
    await storage.node.restored()
    await write(storage.node, chunksOf(mark(1, 1), first))
    return { path, ...storage }
  }

  it('a snapshot of the same index waits for the space that its name needs', async () => {
    const { path, disk, open, node } = await withSnapshot()
    disk.refuses = 'rename'
    const written = write(node, chunksOf(mark(1, 1), second))
    await expect.poll(() => disk.refusals).toBeGreaterThan(0)
    disk.refuses = undefined
    expect(await written).toMatchObject({ type: 'chunkWritten', isLast: true })
    expect((await read(node, 1))?.bytes.equals(second)).toBe(true)
    node.stop()
    const stored = await snapshotIn(fileStorage(nodeFileSystem, path, SEGMENT), 1)
    expect(stored?.equals(second)).toBe(true)
    expect([...open.values()]).toEqual([])
  })

  it('a snapshot stays readable if the bytes of another with its index do not fit', async () => {
    const { disk, node } = await withSnapshot()
    disk.refuses = 'sync'
    expect(await write(node, chunksOf(mark(1, 1), second))).toMatchObject({ type: 'chunkRefused' })
    expect((await read(node, 1))?.bytes.equals(first)).toBe(true)
    node.stop()
  })
})
