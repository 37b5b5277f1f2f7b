import {
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { lastValueFrom, of } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { file, inspect, recoverCluster, verify } from '../../../adapters/storage/file.ts'
import { readLog } from '../../../adapters/storage/file/log/readLog.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { batch, reopen, run, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'
import { contentOf, expectUnchanged, released, temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()
const SEGMENT = 16 << 10
const NEWEST = '00000002.log'
const storageIn = (path: string) => file(path, { segmentSize: SEGMENT })
const entry = (index: number) => save(index, 1, 'a', batch(index, 1, ['x'.repeat(3_000)]))

type Saves = Parameters<typeof saveAll>[1]

/** Returns the directory as a crash after each of these saves would leave it. */
async function imagesOf(path: string, saves: Saves): Promise<string[]> {
  const node = run(storageIn(path))
  const images = saves.map(() => directory())
  for (const [i, next] of saves.entries()) {
    node.save$.next(next)
    await node.acknowledged(i + 1)
    // The thread runs its calls in order.
    await nodeFileSystem.size(path)
    cpSync(path, images[i]!, { recursive: true, filter: (name) => !/(lock|\.new)$/.test(name) })
  }
  node.stop()
  await released(path)
  return images
}

const imageAfter = async (path: string, saves: Saves) => (await imagesOf(path, saves)).at(-1)!

const path = directory()
const four = await inspect(await imageAfter(path, [1, 2, 3, 4].map(entry)))
const five = await imageAfter(path, [entry(5)])
const six = await imageAfter(path, [entry(6)])
const voted = await imageAfter(path, [save(1, 2, 'b')])

function copyOf(image: string): string {
  const copy = directory()
  cpSync(image, copy, { recursive: true })
  return copy
}

const older = (image: string) => (at: string) => cpSync(join(image, NEWEST), join(at, NEWEST))

function removeAll(at: string): void {
  for (const name of readdirSync(at)) if (name.endsWith('.log')) rmSync(join(at, name))
}

function zeroLastSector(at: string): void {
  const bytes = readFileSync(join(at, NEWEST))
  const last = bytes.findLastIndex((byte) => byte !== 0)
  writeFileSync(join(at, NEWEST), bytes.fill(0, last - (last % 512)))
}

const zero = (at: string, start: number, end: number): void =>
  writeFileSync(join(at, NEWEST), readFileSync(join(at, NEWEST)).fill(0, start, end))

/** The copy has read two blocks before the fifth entry, and the rest at the end. */
const overtake = (at: string): void => zero(at, four.segments[1]!.used, 8_192)

describe.each([
  ['a record before its last', six, overtake, 'invalid bytes before'],
  ['its newest segment', six, (at: string) => rmSync(join(at, NEWEST)), 'the file is missing'],
  ['all segments', six, removeAll, 'the file is missing'],
  ['its last entry', six, older(five), 'ends with record'],
  ['its last vote', voted, older(six), 'ends with record'],
  ['the last sector of its last record', six, zeroLastSector, 'ends with record'],
])('a log without %s', (_, image, damage, reason) => {
  it('is refused, and nothing is changed', async () => {
    const at = copyOf(image)
    damage(at)
    const before = contentOf(at)
    const problem = {
      code: 'corrupt-log',
      file: join(at, NEWEST),
      reason: expect.stringContaining(reason) as string,
    }
    await expect(reopen(storageIn(at))).rejects.toMatchObject(problem)
    expectUnchanged(at, before)
  })

  it('opens without its end, unless a later record shows the loss too', async () => {
    const at = copyOf(image)
    damage(at)
    rmSync(join(at, 'log-end'))
    const type = await reopen(storageIn(at)).then(
      (it) => it.type,
      () => 'refused',
    )
    expect(type).toBe(damage === overtake ? 'refused' : 'restored')
  })
})

it.each([
  ['before the newest segment began', (at: string) => rmSync(join(at, NEWEST)), 3],
  ['before the last writes', older(five), 5],
  ['while writes overtook it', overtake, 4],
])('a copy that read the log %s is verified and recovered', async (_, damage, last) => {
  const at = copyOf(voted)
  damage(at)
  const shortfall = { file: join(at, NEWEST) }
  expect(await verify(at)).toMatchObject({
    problems: [],
    inspection: { shortfall, entries: { last } },
  })
  const result = await recoverCluster(at, { cluster: 'new', id: 'a' })
  expect(result).toMatchObject({ shortfall, last: { index: last } })
  const { batches } = await reopen(storageIn(at))
  expect(batches.filter(({ term }) => term === 1)).toHaveLength(last)
})

it.each([
  ['without any segment', removeAll],
  ['with a lost block', (at: string) => zero(at, 4_096, 8_192)],
])('a log %s is no such copy', async (_, damage) => {
  const at = copyOf(voted)
  damage(at)
  expect((await verify(at)).problems).toMatchObject([{ file: join(at, NEWEST) }])
})

describe('a second pass that copies only files of another size', () => {
  function copyBySize(from: string, to: string): void {
    for (const name of readdirSync(from)) {
      const [source, target] = [join(from, name), join(to, name)]
      if (statSync(source).size !== statSync(target, { throwIfNoEntry: false })?.size)
        cpSync(source, target)
    }
  }

  it('loses no write in silence after a stop', async () => {
    const from = directory()
    const to = await imageAfter(from, [entry(1)])
    await lastValueFrom(of(entry(2)).pipe(storageIn(from)))
    copyBySize(from, to)
    await expect(reopen(storageIn(to))).rejects.toThrow('lacks its latest writes')
  })

  it('loses no write in silence after a kill, whenever the first pass was', async () => {
    const from = directory()
    const images = [
      ...(await imagesOf(from, [1, 2].map(entry))),
      ...(await imagesOf(from, [3, 4, 5, 6, 7, 8].map(entry))),
    ]
    for (const [i, killed] of images.entries()) {
      expect((await inspect(killed)).shortfall).toBeUndefined()
      for (const to of images.slice(0, i).map(copyOf)) {
        copyBySize(killed, to)
        const found = await readLog(nodeFileSystem, to).then(
          ({ state }) => state.lastIndex,
          ({ code }: { code: string }) => code,
        )
        expect([i + 1, 'corrupt-log']).toContain(found)
      }
    }
  })
})

it('the file of the end begins anew with each segment, and has the end in its first line after a stop', async () => {
  const at = directory()
  const images = await imagesOf(at, [1, 2, 3, 4].map(entry))
  const [first, , , last] = images.map((image) => statSync(join(image, 'log-end')).size)
  expect(last).toBe(first)
  await lastValueFrom(of(entry(5)).pipe(storageIn(at)))
  expect(readFileSync(join(at, 'log-end'), 'utf8')).toMatch(/^\d+ \w+ 2 5\n/)
})

it('a note says nothing once an earlier version has written another first line', async () => {
  const at = copyOf(six)
  older(five)(at)
  const [line] = readFileSync(join(five, 'log-end'), 'utf8').split('\n')
  writeFileSync(join(at, 'log-end'), `${line}\n`, { flag: 'r+' })
  expect((await reopen(storageIn(at))).batches).toHaveLength(5)
})

it.each([
  ['missing, as in 0.4', (end: string) => rmSync(end)],
  ['empty', (end: string) => truncateSync(end)],
  ['cut short', (end: string) => truncateSync(end, 20)],
  ['changed', (end: string) => writeFileSync(end, readFileSync(end, 'utf8').replace(' 2 ', ' 3 '))],
  ['older', (end: string) => cpSync(join(five, 'log-end'), end)],
])('a whole log opens if its end is %s, and knows its end again', async (_, damage) => {
  const at = copyOf(six)
  damage(join(at, 'log-end'))
  expect((await reopen(storageIn(at))).batches).toHaveLength(6)
  await released(at)
  older(five)(at)
  await expect(reopen(storageIn(at))).rejects.toMatchObject({ code: 'corrupt-log' })
})

it('the end of another log says nothing', async () => {
  const at = directory()
  await saveAll(storageIn(at), [entry(1)])
  await released(at)
  cpSync(join(six, 'log-end'), join(at, 'log-end'))
  expect((await reopen(storageIn(at))).batches).toHaveLength(1)
})

it('the end is durable before a new segment acknowledges its first record', async () => {
  const written = new Map<number, string>()
  let durable = ''
  const files: FileSystem = {
    ...nodeFileSystem,
    overwrite: (fd, text) => Promise.resolve(void written.set(fd, text)),
    datasync: (fd, done) => ((durable = written.get(fd) ?? durable), done(null)),
  }
  const at = directory()
  const node = run(fileStorage(files, at, SEGMENT))
  for (let index = 1; index <= 8; index++) {
    node.save$.next(entry(index))
    await node.acknowledged(index)
    expect(Number(durable.split(' ')[2])).toBe((await inspect(at)).segments.length)
  }
  node.stop()
})
