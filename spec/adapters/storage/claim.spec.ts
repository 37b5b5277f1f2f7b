import { cpSync, fstatSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { lastValueFrom, map, tap, toArray } from 'rxjs'
import { replica } from 'rxraft/replica'
import { expect, it, onTestFinished } from 'vitest'
import { nodeFileSystem, withoutSync, type FileSystem } from '../../../adapters/disk/fileSystem.ts'
import { Claim } from '../../../adapters/storage/file/claim.ts'
import { readLog } from '../../../adapters/storage/file/log/readLog.ts'
import { decodeRecord, encodeRecord } from '../../../adapters/storage/file/replicaRecord.ts'
import { contentOf } from '../../extensions/replica/damaged.ts'
import { counter as machine, newDirectory } from '../../extensions/replica/support.ts'
import { faulty, systemError, type CallOutcome, type Change } from './faulty.ts'

const REPORT = { at: 1, server: 'a', identity: 'i', reason: 'a test' }

async function claim(directory: string, files: FileSystem = nodeFileSystem) {
  const parseRecord = (json: string) => JSON.parse(json) as object
  const claimed = await Claim.of(files, directory, { parseRecord, readsSnapshot: true })
  onTestFinished(() => claimed.release())
  return claimed
}

/** A directory with several segments, a snapshot, and a file of the application. */
async function used(): Promise<string> {
  const directory = newDirectory()
  const file = { segmentSize: 16 << 10, unsafeNoFsync: true }
  const ballast = { ...machine, apply: (count: number, _: string) => [count + 1, 0] as const }
  const node = await replica({ machine: ballast, directory, log: false, file })
  await node.ready()
  for (let i = 0; i < 3; i++) await node.apply('x'.repeat(8_000))
  await node.stop({ snapshot: true })
  writeFileSync(join(directory, 'app.log'), 'of the application')
  return directory
}

it('a crash at any call of a move leaves all files in place, or all aside', async () => {
  const original = await used()
  const { 'app.log': own, ...stored } = contentOf(original)
  const { sequence } = await readLog(nodeFileSystem, original)
  const outcomes = new Set<string>()
  for (let crashAt = 1, isDone = false; !isDone; crashAt++) {
    const directory = newDirectory()
    cpSync(original, directory, { recursive: true })
    let [calls, isMoving] = [0, false]
    const fate = (change: Change): CallOutcome =>
      isMoving && change !== 'open' && ++calls >= crashAt ? 'fails' : 'works'
    const first = await claim(directory, withoutSync(faulty(fate)))
    isMoving = true
    isDone = await first.setAside(REPORT).then(Boolean, () => false)
    await first.release()

    // This is what an earlier version would start with.
    const log = await readLog(nodeFileSystem, directory).catch(() => undefined)
    if (log?.logId !== undefined) expect(log.sequence).toBe(sequence)
    else if (log !== undefined) expect(readdirSync(directory)).not.toContain('replica.json')

    const next = await claim(directory, withoutSync(nodeFileSystem))
    await next.release()
    const { hasLog, reports, damage } = next.findings
    outcomes.add(hasLog ? 'in place' : 'aside')
    expect([reports, damage]).toEqual([hasLog ? [] : [REPORT], undefined])
    expect(contentOf(directory)).toEqual({ ...(hasLog && stored), 'app.log': own })
    if (!hasLog) expect(contentOf(join(directory, 'damaged-1'))).toMatchObject(stored)
  }
  expect([...outcomes]).toEqual(['in place', 'aside'])
})

it.skipIf(process.platform === 'win32')(
  'a power cut can undo only the last step of a move',
  async () => {
    const directory = await used()
    const paths = new Map<number, string>()
    const unsynced = new Set<string>()
    const files: FileSystem = {
      ...nodeFileSystem,
      open: async (path, flags) => {
        const fd = await nodeFileSystem.open(path, flags)
        paths.set(fd, path)
        return fd
      },
      makeDirectory: async (path) => {
        const first = await nodeFileSystem.makeDirectory(path)
        if (first !== undefined) unsynced.add(join(path, '..'))
        return first
      },
      sync: (fd) => Promise.resolve(void unsynced.delete(paths.get(fd)!)),
      rename: (from, to) => {
        if (!to.endsWith('damage.json')) expect([...unsynced], `before ${to}`).toEqual([])
        unsynced.add(join(from, '..')).add(join(to, '..'))
        return nodeFileSystem.rename(from, to)
      },
    }
    await (await claim(directory, files)).setAside(REPORT)
    expect([...unsynced]).toEqual([])
  },
)

it('a replica whose files are aside never bootstraps, also alone', async () => {
  const directory = await used()
  const claimed = await claim(directory)
  await claimed.setAside(REPORT)
  await claimed.release()
  await (await replica({ machine, directory, log: false, file: { segmentSize: 16 << 10 } })).stop()
  const { record, term } = (await claim(directory)).findings
  expect([term, record]).toMatchObject([0, { knowsCluster: true, belongsTo: 'i' }])
  expect(record).not.toHaveProperty('initialMembers')
})

it('the record of a lost log is gone before a new log begins', async () => {
  const directory = await used()
  for (const name of readdirSync(directory))
    if (name !== 'replica.json') rmSync(join(directory, name))
  await (await claim(directory)).takeLog()
  expect(readdirSync(directory)).not.toContain('replica.json')
})

it('no flipped bit changes a record unnoticed', () => {
  const record = { id: 'web-1', attempts: 1, knowsCluster: true }
  const bytes = Buffer.from(encodeRecord(record))
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const flipped = Buffer.from(bytes)
    flipped[bit >> 3]! ^= 1 << (bit & 7)
    let json: string
    try {
      json = decodeRecord(flipped.toString())
    } catch {
      continue
    }
    expect(JSON.parse(json)).toMatchObject(record)
  }
})

it('a record of 0.4 opens, also one that it has changed after a downgrade', () => {
  const changed = { ...(JSON.parse(encodeRecord({ id: 'a', attempts: 1 })) as object), attempts: 2 }
  for (const record of [{ id: 'a', attempts: 2 }, changed])
    expect(decodeRecord(`${JSON.stringify(record)}\n`)).toBe('{"id":"a","attempts":2}')
})

it.each([
  ['ENOSPC', ['no-space', 'space-again']],
  ['EDQUOT', ['no-space', 'space-again']],
  ['EMFILE', ['no-descriptor', 'descriptor-again']],
  ['ENFILE', ['no-descriptor', 'descriptor-again']],
])('a save waits during %s', async (code, codes) => {
  const directory = newDirectory()
  let isShort = false
  const files = faulty((change) => (isShort && change === 'open' ? 'fails' : 'works'), { code })
  const claimed = await claim(directory, files)
  isShort = true
  const codes$ = claimed.save({ id: 'a' }).pipe(
    tap(() => (isShort = false)),
    tap((notice) => expect(notice.message.includes('1 MiB')).toBe(notice.code === 'no-space')),
    map((notice) => notice.code),
    toArray(),
  )
  expect(await lastValueFrom(codes$)).toEqual(codes)
  expect(readFileSync(join(directory, 'replica.json'), 'utf8')).toBe(encodeRecord({ id: 'a' }))
})

it.skipIf(process.platform === 'win32')(
  'a save on a file system that cannot sync names the cause and a remedy',
  async () => {
    const directory = newDirectory()
    const sync = (fd: number) =>
      fstatSync(fd).isDirectory() ? Promise.reject(systemError('EINVAL')) : Promise.resolve()
    const claimed = await claim(directory, { ...nodeFileSystem, sync })
    await expect(lastValueFrom(claimed.save({ id: 'a' }))).rejects.toThrow(
      /cannot sync.*use a local disk/,
    )
  },
)
