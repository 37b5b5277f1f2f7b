import fs, { constants, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { file } from '../../../adapters/storage/file.ts'
import { nodeFileSystem, type FileSystem } from '../../../adapters/storage/file/filesystem.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { released, temporaryDirectories } from './directories.ts'
import { systemError } from './faulty.ts'
import { batch, reopen, save, saveAll } from '../../../testing/laws/storage/run.ts'

const directory = temporaryDirectories()

describe('a disk with sectors of 16 KiB', () => {
  it('a disk with sectors of 16 KiB is written through the page cache', async () => {
    const { open } = fs.promises
    vi.spyOn(fs.promises, 'open').mockImplementation(async (path, flags, mode) => {
      const handle = await open(path, flags, mode)
      const isDirect = typeof flags === 'number' && (flags & nodeFileSystem.directFlag) !== 0
      const write = handle.write.bind(handle) as (...args: unknown[]) => Promise<never>
      handle.write = ((bytes: Uint8Array, offset: number, length: number, position: number) =>
        isDirect && (length % 16_384 !== 0 || position % 16_384 !== 0)
          ? Promise.reject(systemError('EINVAL'))
          : write(bytes, offset, length, position)) as never
      return handle
    })
    const flags = new Set<number>()
    const files: FileSystem = {
      ...nodeFileSystem,
      open: (path, flag) => {
        flags.add(flag & nodeFileSystem.directFlag)
        return nodeFileSystem.open(path, flag)
      },
    }
    const path = directory()
    await saveAll(fileStorage(files, path, 1 << 20), [save(1, 1, 'a', batch(1, 1, ['x']))])
    vi.restoreAllMocks()
    expect([...flags]).toEqual([0])
    expect((await reopen(file(path))).batches).toHaveLength(1)
  })
})

describe('Windows, which syncs only files that are open for writing', () => {
  it('a storage on Windows starts after a torn write [F14]', async () => {
    const path = directory()
    await saveAll(file(path), [save(1, 1, 'a', batch(1, 1, ['x'])), save(2, 1, 'a')])
    await released(path)
    truncateSync(join(path, '00000001.log'), 4096 + 60)
    const writable = new Set<number>()
    const files: FileSystem = {
      ...nodeFileSystem,
      open: async (name, flags) => {
        const fd = await nodeFileSystem.open(name, flags)
        // This system cannot sync directories, so nothing may ask for it.
        if ((flags & constants.O_RDWR) !== 0 || name === path) writable.add(fd)
        else writable.delete(fd)
        return fd
      },
      sync: (fd) =>
        writable.has(fd) ? nodeFileSystem.sync(fd) : Promise.reject(systemError('EPERM')),
    }
    const { notices } = await reopen(fileStorage(files, path, 1 << 20))
    expect(notices.map(({ code }) => code)).toEqual(['torn-tail'])
  })
})
