import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { file, verify } from '../../../adapters/storage/file.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import {
  batch,
  entriesOf,
  logAfter,
  reopen,
  run,
  save,
  saveAll,
  type Run,
} from '../../../extensions/testing/laws/storage/run.ts'
import type { Save } from '../../../lib/protocol/storage.ts'
import { released, temporaryDirectories } from './directories.ts'
import { systemError } from './faulty.ts'

const directory = temporaryDirectories()
afterEach(() => void vi.restoreAllMocks())

const [KIB, MIB] = [2 ** 10, 2 ** 20]
const SIZES = { smallest: 16 * KIB, largest: 64 * KIB }

const saveOf = (index: number, bytes: number): Save =>
  save(index, 1, 'a', batch(index, 1, ['x'.repeat(bytes)]))

const appends = (count: number): Save[] =>
  Array.from({ length: count }, (_, i) => saveOf(i + 1, 3_000))

const sizesIn = (path: string, pattern: RegExp): number[] =>
  readdirSync(path)
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => statSync(join(path, name)).size)

async function saveNext(storage: Run, next: Save): Promise<void> {
  const count = storage.saved.length + 1
  storage.save$.next({ ...next, sequence: count })
  await storage.acknowledged(count)
}

/** A disk that has room for new files up to this size. */
function diskWith(room: number): FileSystem {
  const preallocate: FileSystem['preallocate'] = (path, size, flag) =>
    size > room
      ? Promise.reject(systemError('ENOSPC'))
      : nodeFileSystem.preallocate(path, size, flag)
  return { ...nodeFileSystem, preallocate }
}

it.each([
  [{}, 1.5 * MIB],
  [{ segmentSize: 64 * KIB }, 64 * KIB],
  [{ keepSegments: 1 }, 16 * MIB],
])('an idle log with the options %j has two files of %i bytes', async (options, size) => {
  const path = directory()
  const storage = run(file(path, options))
  await storage.restored()
  await expect.poll(() => sizesIn(path, /\.log/)).toEqual([size, size])
  storage.stop()
})

it('a command of 1 MiB fits into the smallest segment', async () => {
  const path = directory()
  await saveAll(file(path), [saveOf(1, MIB)])
  expect(sizesIn(path, /\.log$/)).toEqual([1.5 * MIB])
})

it('segments grow with the load, and shrink with it', async () => {
  let now = performance.now()
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  const path = directory()
  const storage = run(fileStorage(nodeFileSystem, path, SIZES))
  await storage.restored()
  const saves = appends(64)
  for (const next of saves) {
    now += next.sequence <= 30 ? 1 : 600_000
    await saveNext(storage, next)
  }
  storage.stop()
  expect(sizesIn(path, /\.log$/).map((size) => size / KIB)).toEqual([16, 16, 64, 64, 64, 16])
  const { batches } = await reopen(fileStorage(nodeFileSystem, path, SIZES))
  expect(entriesOf(batches)).toEqual(logAfter(saves))
})

describe.each([
  ['no room', 0, 64],
  ['room for a small segment', 20 * KIB, 64],
  ['room for a copy', 56 * KIB, 52],
])('on a disk with %s', (_, room, kibibytes) => {
  it('a log with a large, half full segment opens, and saves a vote and entries', async () => {
    const path = directory()
    const saves = appends(10)
    await saveAll(fileStorage(nodeFileSystem, path, SIZES.largest), saves)
    const storage = run(fileStorage(diskWith(room), path, SIZES))
    await storage.restored()
    const elected = save(1, 2, 'b', batch(11, 2, ['y'.repeat(10_000)]))
    await saveNext(storage, elected)
    storage.stop()
    expect(sizesIn(path, /\.log$/)).toEqual([kibibytes * KIB])
    const { vote, batches } = await reopen(fileStorage(nodeFileSystem, path, SIZES.largest))
    expect([vote, entriesOf(batches)]).toEqual(['b', logAfter([...saves, elected])])
  })
})

it('a small segment that a full disk keeps in place promises no more bytes than it has', async () => {
  const path = directory()
  await saveAll(fileStorage(nodeFileSystem, path, SIZES), appends(1))
  const storage = run(fileStorage(diskWith(0), path, SIZES))
  await storage.restored()
  // This kind of entry rewrites the header.
  await saveNext(storage, save(1, 1, 'a', { ...batch(2, 1, [], 'skip'), count: 5 }))
  storage.stop()
  await released(path)
  expect((await verify(path)).problems).toEqual([])
})

it('a record that is larger than the next segment leaves room for a vote on a full disk', async () => {
  const path = directory()
  const files = diskWith(56 * KIB)
  const storage = run(fileStorage(files, path, SIZES))
  await storage.restored()
  for (const next of [saveOf(1, 100), saveOf(2, 30_000), save(3, 2, 'b')])
    await saveNext(storage, next)
  await expect.poll(() => storage.notices[0]?.code).toBe('no-space')
  storage.stop()
  expect(sizesIn(path, /\.log$/)).toHaveLength(2)
})
