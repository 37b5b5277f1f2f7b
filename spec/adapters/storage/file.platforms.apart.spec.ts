import fs, { constants, fstatSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { diskSpace, file } from '../../../adapters/storage/file.ts'
import { pool } from '../../../adapters/disk/calls.ts'
import { fileSystemOn, nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { LIVENESS_FILE } from '../../../adapters/storage/file/livenessFile.ts'
import { lockDirectory } from '../../../adapters/storage/file/lock.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { released, tearAt, temporaryDirectories } from './directories.ts'
import { systemError } from './faulty.ts'
import { batch, reopen, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'

const directory = temporaryDirectories()

describe('a disk with sectors of 16 KiB', () => {
  it('a disk with sectors of 16 KiB is written through the page cache', async () => {
    let isDirect = false
    const disk = fileSystemOn({
      ...pool,
      call(name, args, done) {
        const [, flags, , length, position] = args as number[]
        if (name === 'open') isDirect = (flags! & nodeFileSystem.directFlag) !== 0
        if (name === 'write' && isDirect && (length! % 16_384 !== 0 || position! % 16_384 !== 0))
          done(systemError('EINVAL'), undefined as never)
        else pool.call(name, args, done)
      },
    })
    const flags = new Set<number>()
    const files: FileSystem = {
      ...nodeFileSystem,
      preallocate: disk.preallocate,
      open: (path, flag) => {
        flags.add(flag & nodeFileSystem.directFlag)
        return nodeFileSystem.open(path, flag)
      },
    }
    const path = directory()
    await saveAll(fileStorage(files, path, 1 << 20), [save(1, 1, 'a', batch(1, 1, ['x']))])
    expect([...flags]).toEqual([0])
    expect((await reopen(file(path))).batches).toHaveLength(1)
  })
})

describe('Windows, which syncs only files that are open for writing', () => {
  it('a storage on Windows starts after a torn write [F14]', async () => {
    const path = directory()
    await saveAll(file(path), [save(1, 1, 'a', batch(1, 1, ['x'])), save(2, 1, 'a')])
    await released(path)
    tearAt(join(path, '00000001.log'), 4096 + 60)
    const writable = new Set<number>()
    const files: FileSystem = {
      ...nodeFileSystem,
      open: async (name, flags) => {
        const fd = await nodeFileSystem.open(name, flags)
        // This system cannot sync directories, so nothing may ask for it.
        if ((flags & (constants.O_RDWR | constants.O_WRONLY)) !== 0 || name === path)
          writable.add(fd)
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

it.skipIf(process.platform === 'win32')(
  'a file system that cannot sync a directory is refused with the cause and a remedy',
  async () => {
    const files: FileSystem = {
      ...nodeFileSystem,
      sync: (fd) =>
        fstatSync(fd).isDirectory()
          ? Promise.reject(systemError('EINVAL'))
          : nodeFileSystem.sync(fd),
    }
    await expect(reopen(fileStorage(files, directory(), 1 << 20))).rejects.toMatchObject({
      code: 'storage',
      message: expect.stringMatching(
        /cannot sync a directory \(EINVAL\).*use a local disk/,
      ) as string,
      cause: { code: 'EINVAL' },
    })
  },
)

it.runIf(process.platform === 'linux').each([
  ['virtiofs', { type: 0x65735546, bsize: 1 << 20, frsize: 4096 }, 4096],
  ['virtiofs without frsize', { type: 0x65735546, bsize: 1 << 20 }, undefined],
  ['FUSE with small blocks, without frsize', { type: 0x65735546, bsize: 4096 }, undefined],
  ['an unknown system with large blocks, without frsize', { type: 1, bsize: 1 << 20 }, undefined],
  ['an unknown system with small blocks, without frsize', { type: 1, bsize: 4096 }, 4096],
  ['ZFS without frsize', { type: 0x2fc12fc1, bsize: 1 << 17 }, 1 << 17],
  ['NFS without frsize', { type: 0x6969, bsize: 1 << 20 }, 1 << 20],
])('the free space of %s is right or unknown', async (_name, stats, unit) => {
  const statfs = vi
    .spyOn(fs.promises, 'statfs')
    .mockResolvedValue({ ...stats, blocks: 10, bavail: 3 } as never)
  onTestFinished(() => statfs.mockRestore())
  expect(await diskSpace('.')).toEqual(unit && { free: 3 * unit, size: 10 * unit })
  const files = fileSystemOn({
    ...pool,
    call: (_, __, done) => done(null, { ...stats, blocks: 10, bavail: 3 } as never),
  })
  expect(await files.freeSpace('.')).toBe(3 * (unit ?? 0))
})

it.runIf(process.platform === 'linux')(
  'the free space of virtiofs is unknown on Deno',
  async () => {
    const stats = { type: 0x65735546, bsize: 1 << 20, frsize: 1 << 20, blocks: 10, bavail: 3 }
    const statfs = vi.spyOn(fs.promises, 'statfs').mockResolvedValue(stats as never)
    process.versions.deno = '2.9.6'
    onTestFinished(() => {
      statfs.mockRestore()
      delete process.versions.deno
    })
    expect(await diskSpace('.')).toBeUndefined()
  },
)

// Linux ignores the flag O_EXLOCK, as such a runtime does.
it.runIf(process.platform === 'linux')(
  'on macOS, a runtime that cannot lock a file is kept out by the liveness file',
  async () => {
    const path = directory()
    mkdirSync(path, { recursive: true })
    const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin')
    onTestFinished(() => platform.mockRestore())
    onTestFinished(await lockDirectory(path, () => false))
    expect(fs.readdirSync(path)).toContain(LIVENESS_FILE)
    // Another process does not know the holders of this one.
    ;(Reflect.get(globalThis, Symbol.for('rxraft.directories')) as Map<string, unknown>).clear()
    await expect(lockDirectory(path, () => false)).rejects.toThrow('in use by another process')
  },
)

it.each([
  ['win32', 'EPERM', 3, 4, undefined],
  ['win32', 'EBUSY', Infinity, 101, 'EBUSY'],
  ['win32', 'ENOENT', 3, 1, 'ENOENT'],
  ['linux', 'EPERM', 3, 1, 'EPERM'],
] as const)(
  'on %s, a rename that gets %s %d times makes %d attempts',
  async (platform, code, refusals, attempts, result) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
    vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
    let calls = 0
    const files = fileSystemOn({
      ...pool,
      call: (_, __, done) =>
        done(++calls > refusals ? null : systemError(code), undefined as never),
    })
    const renamed = files.rename('a', 'b').catch(({ code }: NodeJS.ErrnoException) => code)
    await vi.runAllTimersAsync()
    expect([await renamed, calls]).toEqual([result, attempts])
  },
)
