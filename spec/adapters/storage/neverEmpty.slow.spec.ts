import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { open as openLmdb } from 'lmdb'
import { StorageError, type Storage } from 'rxraft'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { level } from 'rxraft/storage/level'
import { lmdb } from 'rxraft/storage/lmdb'
import { lastValueFrom, of } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { initialConfiguration } from '../../../lib/protocol/members.ts'
import type { Loaded, Save } from '../../../lib/protocol/storage.ts'
import {
  batch,
  entriesOf,
  logAfter,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()

const NAMES = ['file', 'lmdb', 'level'] as const
type Name = (typeof NAMES)[number]

async function load(storage: Storage, saves: readonly Save[] = []): Promise<Loaded> {
  let loaded: Loaded | undefined
  await storage(of(...saves)).forEach((event) => {
    if (event.type === 'restored') loaded = event
  })
  return loaded!
}

/** Loads a directory as a new process would, makes the saves, and closes all files. */
async function use(name: Name, path: string, saves: readonly Save[] = []): Promise<Loaded> {
  if (name === 'file') return load(file(path, { segmentSize: 64 << 10 }), saves)
  if (name === 'lmdb') return load(lmdb(path), saves)
  const database = new ClassicLevel(path)
  return load(level(database), saves).finally(() => database.close())
}

const saves = [10, 9_000, 10, 20_000, 10].map((length, i) =>
  save(i + 1, 4, 'a', batch(i + 1, 4, ['x'.repeat(length)])),
)

/** With `starts` above 1, LevelDB has moved the earlier saves from its journal into tables. */
async function written(name: Name, starts = 1): Promise<string> {
  const path = directory()
  for (const one of saves.slice(0, starts - 1)) await use(name, path, [one])
  await use(name, path, saves.slice(starts - 1))
  return path
}

function expectWhole({ term, vote, batches }: Loaded): void {
  expect({ term, vote }).toEqual({ term: 4, vote: 'a' })
  expect(entriesOf(batches)).toEqual(logAfter(saves))
}

function copyOf(path: string): string {
  const copy = directory()
  cpSync(path, copy, { recursive: true })
  return copy
}

describe('the directory of another storage', () => {
  const pairs = NAMES.flatMap((first) =>
    NAMES.filter((other) => other !== first).map((other) => [other, first] as const),
  )

  it.each(pairs)(
    '%s() refuses a log of %s(), which still opens afterwards',
    async (other, first) => {
      for (const starts of [1, 3]) {
        const path = await written(first, starts)
        await use(first, path)
        const message = `${path} has a log of ${first}(), which ${other}() cannot read`
        await expect(use(other, path)).rejects.toThrow(message)
        await expect(use(other, path)).rejects.toThrow(message)
        expectWhole(await use(first, path))
      }
    },
  )

  it('replica() refuses a log of lmdb(), and adds no file', async () => {
    const path = await written('lmdb')
    const before = readdirSync(path)
    const machine = { initial: 0, apply: (sum: number) => [sum, sum] as const }
    await expect(replica({ machine, directory: path })).rejects.toThrow('has a log of lmdb()')
    expect(readdirSync(path)).toEqual(before)
  })

  it('level() refuses what is left of file() if LevelDB has opened the directory before', async () => {
    const path = directory()
    const initialMembers = initialConfiguration(['a'])
    const identity = { id: undefined, isConfirmed: false, server: 'a', initialMembers }
    await use('file', path, [{ ...saves[0]!, identity }])
    const database = new ClassicLevel(path)
    await database.open()
    await expect(load(level(database))).rejects.toThrow('has a log of file()')
    await database.close()
  })

  it("file() starts beside an application's own LMDB", async () => {
    const path = directory()
    const own = openLmdb({ path, noSubdir: false })
    await own.put('mine', 'kept')
    await use('file', path, saves)
    await own.close()
    expectWhole(await use('file', path))
  })
})

describe.each(NAMES)('the files of %s()', (name) => {
  it.each([1, 3])(
    'after %i starts, each emptied or cut file is refused or has lost nothing',
    async (starts) => {
      const path = await written(name, starts)
      let refusals = 0
      for (const one of readdirSync(path)) {
        const { size } = statSync(join(path, one))
        const lengths = [0, 100, 4096, 8192, 12_288, size >> 1, size - 4096, size - 1]
        for (const length of new Set(lengths.filter((it) => it >= 0 && it < size))) {
          const copy = copyOf(path)
          truncateSync(join(copy, one), length)
          const loaded = await use(name, copy).catch((error: unknown) => {
            expect(error).toBeInstanceOf(StorageError)
            refusals++
          })
          if (loaded !== undefined) expectWhole(loaded)
        }
      }
      expect(refusals).toBeGreaterThanOrEqual(6)
    },
  )
})

describe.skipIf(process.platform === 'win32')(
  'a directory that is deleted or replaced in use',
  () => {
    function onLevel(path: string): Storage {
      const database = new ClassicLevel(path)
      onTestFinished(() => database.close())
      return level(database)
    }

    it.each(NAMES)('stops %s(), which would lose its next save', async (name) => {
      const path = directory()
      const node = run({ file, lmdb, level: onLevel }[name](path), [save(1, 1, 'a')])
      await node.acknowledged(1)
      // A new segment may still be on its way into the directory.
      rmSync(path, { recursive: true, maxRetries: 5 })
      const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 1_000)
      onTestFinished(() => later.mockRestore())
      node.save$.next(save(2, 2, 'a'))
      await expect(node.acknowledged(2)).rejects.toThrow('another program deleted or moved the log')
    })

    it.each(NAMES)('stops %s(), which would not write to the copy', async (name) => {
      const path = directory()
      const node = run({ file, lmdb, level: onLevel }[name](path), [save(1, 1, 'a')])
      await node.acknowledged(1)
      const original = `${path}.original`
      renameSync(path, original)
      cpSync(original, path, { recursive: true, filter: (it) => !statSync(it).isSocket() })
      const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 1_000)
      onTestFinished(() => later.mockRestore())
      node.save$.next(save(2, 2, 'a'))
      await expect(node.acknowledged(2)).rejects.toThrow('another program replaced the log')
    })
  },
)

describe('file()', () => {
  it.each(['20261230.log', '01122026.log', '1798589400000.log', '0000000001.log'])(
    "leaves an application's %s alone, at a first start and at a later one",
    async (name) => {
      const path = directory()
      mkdirSync(path, { recursive: true })
      writeFileSync(join(path, name), 'listening\n')
      await use('file', path, saves)
      expect(entriesOf((await use('file', path)).batches)).toHaveLength(saves.length)
      expect(readFileSync(join(path, name), 'utf8')).toBe('listening\n')
    },
  )
})

describe('lmdb()', () => {
  it.each([
    ['is empty', (data: string) => truncateSync(data)],
    ['is cut short, at 8192 bytes', (data: string) => truncateSync(data, 8192)],
    ['is missing', (data: string) => rmSync(data)],
    ['has lost its first page', (data: string) => writeFileSync(data, readFileSync(data).fill(0))],
  ])('says that its file %s', async (problem, damage) => {
    const path = await written('lmdb')
    damage(join(path, 'data.mdb'))
    await expect(use('lmdb', path)).rejects.toThrow(`${join(path, 'data.mdb')} ${problem}`)
  })

  it.each([
    ['header', 0, 24, 0],
    ['transaction', 8, 16, 0x7f],
    ['bounds', 20, 24, 0xff],
    ['offsets', 24, 88, 0xff],
    ['entries', 88, Infinity, 0xff],
  ])(
    'names a page with overwritten %s, which would kill the process',
    async (_, from, to, byte) => {
      const path = await written('lmdb')
      const data = join(path, 'data.mdb')
      const bytes = readFileSync(data)
      const pageSize = bytes.readUInt32LE(48)
      for (let page = 2 * pageSize; page < bytes.length; page += pageSize)
        bytes.fill(byte, page + from, page + Math.min(to, pageSize))
      writeFileSync(data, bytes)
      await expect(use('lmdb', path)).rejects.toThrow(`${data} has overwritten bytes in page`)
    },
  )

  it('opens a file that lacks only pages that nothing uses, and refuses it with one page less', async () => {
    const path = directory()
    const many = Array.from({ length: 400 }, (_, i) =>
      save(i + 1, 4, 'a', batch(i + 1, 4, ['x'.repeat(i === 399 ? 30_000 : 100)])),
    )
    await use('lmdb', path, many)
    const data = join(path, 'data.mdb')
    const bytes = readFileSync(data)
    const pageSize = bytes.readUInt32LE(48)
    for (const lastPage of [144, pageSize + 144])
      bytes.writeBigUInt64LE(bytes.readBigUInt64LE(lastPage) + 5n, lastPage)
    writeFileSync(data, bytes)
    expect(entriesOf((await use('lmdb', copyOf(path))).batches)).toEqual(logAfter(many))
    truncateSync(data, bytes.length - pageSize)
    await expect(use('lmdb', path)).rejects.toThrow('is cut short')
  })
})

describe('level()', () => {
  it('says how many writes an emptied journal has lost, at each start, until the count is deleted', async () => {
    const path = await written('level')
    truncateSync(
      join(
        path,
        readdirSync(path).find((one) => one.endsWith('.log'))!,
      ),
    )
    const message = /has 0 of the 3 writes that .*rxraft\.writes counts/
    await expect(use('level', path)).rejects.toThrow(message)
    await expect(use('level', path)).rejects.toThrow(message)
    rmSync(join(path, 'rxraft.writes'))
    expect((await use('level', path)).term).toBe(0)
  })

  it('starts empty after the application has cleared or destroyed the database', async () => {
    const path = await written('level')
    const database = new ClassicLevel(path)
    await database.clear()
    await database.close()
    expect((await use('level', path, saves.slice(0, 1))).term).toBe(0)
    expect((await use('level', path)).term).toBe(4)
    await ClassicLevel.destroy(path)
    expect((await use('level', path)).term).toBe(0)
  })

  it('counts the writes of each sublevel apart', async () => {
    const database = new ClassicLevel(directory())
    await lastValueFrom(level(database.sublevel('a'))(of(...saves)))
    expect((await load(level(database.sublevel('b')))).term).toBe(0)
    expectWhole(await load(level(database.sublevel('a'))))
    await database.close()
  })
})
