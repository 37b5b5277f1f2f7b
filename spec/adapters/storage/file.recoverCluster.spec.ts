import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { filter } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { file, inspect, recoverCluster, verify } from '../../../adapters/storage/file.ts'
import { recoverClusterOn } from '../../../adapters/storage/file/recoverCluster.ts'
import {
  ConfigError,
  CorruptLog,
  DirectoryLocked,
  StorageError,
  WrongCluster,
} from '../../../lib/protocol/errors.ts'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { initialConfiguration, membersIn } from '../../../lib/protocol/members.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { raft } from '../../../node/raft.ts'
import { network } from '../../../adapters/transport/memory.ts'
import {
  chunksOf,
  mark,
  snapshotAt,
  someBytes,
  write,
} from '../../../extensions/testing/laws/storage/chunks.ts'
import { contentOf, expectUnchanged, released, tearAt } from './directories.ts'
import { faulty } from './faulty.ts'
import { directoryOfVersion } from './oldVersions.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
  saveAll,
} from '../../../extensions/testing/laws/storage/run.ts'
import { directory, directoryWith, flipped, segmentsIn, without } from './compactedLog.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const of = (path: string, cluster: string) =>
  file(path, { cluster, segmentSize: 16 << 10, unsafeNoFsync: true })

/** Number of indexes that a recovered cluster skips. */
const SKIPPED = 1_099_511_627_520

const founding = { cluster: 'shop-2', id: 'a', address: 'here' }

const writtenIn = (batches: readonly Batch[]) =>
  batches.filter(({ kind }) => kind !== 'skip').map(({ index }) => index)

/** The survivor of a cluster called shop: entries of terms 1 and 3, and a vote for another server. */
async function survivor(): Promise<string> {
  const path = directory()
  await saveAll(of(path, 'shop'), [
    save(1, 1, 'a', batch(1, 1, ['one', 'x'.repeat(12_000)])),
    save(2, 3, 'b', batch(3, 3, ['three', 'y'.repeat(12_000)])),
  ])
  await reopen(of(path, 'shop'))
  // Windows lists a deleted file until the storage has closed it.
  await released(path)
  return path
}

/** A server that counts characters. */
const serving = (id: string, storage: Storage, members: string[], net = network()) =>
  raft({
    id,
    members,
    storage,
    transport: net.join(id),
    codec: {
      encode: (text: string) => Buffer.from(text),
      decode: (bytes) => Buffer.from(bytes).toString(),
    },
    machine: { initial: 0, apply: (count: number, text: string) => [count + text.length, count] },
    electionTimeout: [100, 200],
    heartbeat: 10,
    diskStall: Infinity,
    snapshotEntries: Number.MAX_SAFE_INTEGER,
  })

const entriesIn = async (path: string, cluster: string) =>
  entriesOf((await reopen(of(path, cluster))).batches).map((entry) => entry.slice(0, 20))

describe('a cluster that has lost its majority', () => {
  it('recoverCluster makes a new cluster of the survivor, with all of its entries [F25]', async () => {
    const path = await survivor()
    const before = await entriesIn(path, 'shop')
    const told = await recoverCluster(path, founding)
    expect(told).toEqual({
      directory: path,
      backup: join(path, 'lost-cluster'),
      from: 'shop',
      cluster: 'shop-2',
      last: { index: 4, term: 3 },
      snapshotIndex: 0,
      oldTerm: 3,
      term: 1_000_003,
      index: 5 + SKIPPED,
      identity: expect.stringMatching(/^[0-9a-f]{32}$/) as string,
    })
    expect((await verify(path)).problems).toEqual([])
    expect(await run(of(path, 'shop')).ended()).toBeInstanceOf(WrongCluster)
    const { term, vote, batches, identity } = await reopen(of(path, 'shop-2'))
    expect([term, vote]).toEqual([1_000_003, undefined])
    expect(identity).toEqual({
      server: 'a',
      id: told.identity,
      isConfirmed: true,
      initialMembers: initialConfiguration([]),
    })
    expect(
      entriesOf(batches)
        .slice(0, 4)
        .map((entry) => entry.slice(0, 20)),
    ).toEqual(before)
    expect(membersIn(batches.at(-1)!)).toMatchObject({
      index: 5 + SKIPPED,
      voters: ['a'],
      outgoing: [],
      learners: [],
      addresses: { a: 'here' },
    })
  })

  it('each recovery keeps a backup of the old files', async () => {
    const path = await survivor()
    const before = contentOf(path)
    const { backup } = await recoverCluster(path, founding)
    expect(contentOf(backup!)).toEqual(before)
    const again = await recoverCluster(path, { ...founding, cluster: 'shop-3' })
    expect(basename(again.backup!)).toBe('lost-cluster.2')
    expect(await entriesIn(again.backup!, 'shop-2')).toHaveLength(5)
    expect(again.term).toBe(2_000_003)
  })

  it('a dry run reports the changes and makes none', async () => {
    const path = await survivor()
    const before = contentOf(path)
    const told = await recoverCluster(path, { ...founding, dryRun: true })
    expect(told).toMatchObject({ backup: undefined, last: { index: 4, term: 3 }, term: 1_000_003 })
    expectUnchanged(path, before)
  })

  it('the survivor serves alone with all of its entries, even uncommitted ones', async () => {
    const path = await survivor()
    await recoverCluster(path, founding)
    const node = serving('a', of(path, 'shop-2'), ['a', 'b', 'c'])
    const status$ = node.status$.pipe(
      filter(({ role, appliedIndex }) => role === 'leader' && appliedIndex >= 6 + SKIPPED),
    )
    const running = node.connect()
    const { term, members } = await firstValueFrom(status$)
    expect(term).toBeGreaterThan(1_000_003)
    expect(members).toMatchObject({ index: 5 + SKIPPED, voters: ['a'], outgoing: [] })
    expect(node.history(1).map(({ command }) => command.length)).toEqual([3, 12_000, 5, 12_000])
    await lastValueFrom(node.propose('more'))
    running.unsubscribe()
  })

  it('new servers join the recovered cluster and get its log without the skipped indexes', async () => {
    const path = await survivor()
    await recoverCluster(path, founding)
    const net = network()
    const a = serving('a', of(path, 'shop-2'), ['a'], net)
    const paths = { b: directory(), w: directory() }
    const b = serving('b', of(paths.b, 'shop-2'), [], net)
    const w = serving('w', of(paths.w, 'shop-2'), [], net)
    const running = [a, b, w].map((node) => node.connect())
    await firstValueFrom(a.status$.pipe(filter(({ appliedIndex }) => appliedIndex > 5 + SKIPPED)))
    await lastValueFrom(a.change({ voters: ['b'] }))
    await lastValueFrom(a.change({ witnesses: ['w'] }))
    const { index = 0 } = (await lastValueFrom(a.propose('more'))) as { index?: number }
    for (const node of [b, w]) {
      await firstValueFrom(node.status$.pipe(filter(({ appliedIndex }) => appliedIndex >= index)))
    }
    expect(b.history(1)).toEqual(a.history(1))
    // A follower can apply an entry before it has saved it.
    for (const own of Object.values(paths)) {
      await eventually(async () => ((await inspect(own)).entries?.last ?? 0) >= index)
    }
    for (const item of running) item.unsubscribe()
    for (const [id, own] of Object.entries(paths)) {
      await released(own)
      const { skipped, entries } = await inspect(own)
      expect([id, skipped]).toEqual([id, { first: 5, last: 4 + SKIPPED }])
      expect(entries!.last).toBeGreaterThanOrEqual(index)
      // The previous version does not know skipped indexes, and refuses the directory.
      const versions = segmentsIn(own).map((name) => contentOf(own)[name]!.readUInt32LE(12))
      expect(Math.max(...versions)).toBe(4)
    }
  })

  it('a crash during the recovery leaves the old cluster or the new one', async () => {
    const outcomes = new Set<string>()
    for (let fatal = 1; ; fatal++) {
      const path = await survivor()
      let isOver = false
      const files = faulty((_change, nth) => {
        isOver = nth < fatal
        return nth < fatal ? 'works' : nth === fatal ? 'fails after' : 'fails'
      })
      await recoverClusterOn(files, path, founding).catch(() => undefined)
      const { cluster } = await inspect(path)
      outcomes.add(cluster!)
      const entries = await entriesIn(path, cluster!)
      expect(entries.length).toBe(cluster === 'shop' ? 4 : 5)
      if (isOver) break
    }
    expect([...outcomes]).toEqual(['shop', 'shop-2'])
  })
})

describe("the survivor's directory", () => {
  it('recoverCluster accepts a directory of an older version without a cluster name', async () => {
    for (const version of [1, 2] as const) {
      const path = directoryWith(directoryOfVersion(version))
      const told = await recoverCluster(path, founding)
      expect(told).toMatchObject({ from: undefined, last: { index: 6, term: 3 } })
      expect(told.snapshotIndex).toBe(version === 1 ? 0 : 2)
      expect(await entriesIn(path, 'shop-2')).toHaveLength(7)
    }
  })

  it('recoverCluster accepts a log with a torn write, and keeps a backup of it', async () => {
    const path = await survivor()
    const used = (await inspect(path)).segments.at(-1)!.used
    const last = join(path, '00000002.log')
    tearAt(last, used - 10)
    const torn = contentOf(path)
    const told = await recoverCluster(path, founding)
    expect(told.last).toEqual({ index: 2, term: 1 })
    expect(contentOf(told.backup!)).toEqual(torn)
    expect(await entriesIn(path, 'shop-2')).toHaveLength(3)
  })

  it('recoverCluster accepts a snapshot that covers more than the log', async () => {
    const path = await survivor()
    await snapshotAt(of(path, 'shop'), 9, 5, someBytes(1000))
    const told = await recoverCluster(path, founding)
    expect(told).toMatchObject({
      last: { index: 9, term: 5 },
      snapshotIndex: 9,
      index: 10 + SKIPPED,
    })
    const { batches, snapshot } = await reopen(of(path, 'shop-2'))
    expect([writtenIn(batches), snapshot]).toEqual([[10 + SKIPPED], mark(9, 5)])
  })

  it('recoverCluster accepts a snapshot with a log after it', async () => {
    const path = await survivor()
    const node = run(of(path, 'shop'))
    await node.restored()
    await write(node, chunksOf(mark(9, 5), someBytes(1000)))
    node.save$.next({ ...save(1, 5, 'b', batch(10, 5, ['ten'])), reset: { index: 9, term: 5 } })
    await node.acknowledged(1)
    node.stop()
    const told = await recoverCluster(path, founding)
    expect(told).toMatchObject({
      last: { index: 10, term: 5 },
      snapshotIndex: 9,
      index: 11 + SKIPPED,
    })
    const { batches } = await reopen(of(path, 'shop-2'))
    expect(writtenIn(batches)).toEqual([10, 11 + SKIPPED])
  })

  it('recoverCluster refuses a damaged log or snapshot, and changes nothing', async () => {
    const files = directoryOfVersion(2)
    for (const [name, at] of [
      ['00000001.log', 4200],
      ['snapshot-2.snap', 4200],
    ] as const) {
      const damaged = { ...files, [name]: flipped(files[name]!, at) }
      const path = directoryWith(damaged)
      await expect(recoverCluster(path, founding)).rejects.toBeInstanceOf(CorruptLog)
      expectUnchanged(path, damaged)
    }
    const path = directoryWith(without(files, '00000001.log'))
    await expect(recoverCluster(path, founding)).resolves.toMatchObject({ last: { index: 6 } })
  })

  it('recoverCluster refuses the directory of another server, and changes nothing', async () => {
    const path = await survivor()
    await recoverCluster(path, founding)
    const files = contentOf(path)
    const wrong = { cluster: 'shop-3', id: 'c' }
    await expect(recoverCluster(path, wrong)).rejects.toMatchObject({
      code: 'wrong-server',
      server: 'a',
      expected: 'c',
      message: `${path} is the directory of server a, and was opened for c: use the id a, which this log belongs to`,
    })
    expectUnchanged(path, files)
  })

  it('recoverCluster refuses a directory in use, an empty one, and the name of the old cluster', async () => {
    const path = await survivor()
    const node = run(of(path, 'shop'))
    await node.restored()
    await expect(recoverCluster(path, founding)).rejects.toBeInstanceOf(DirectoryLocked)
    node.stop()
    const empty = directory()
    mkdirSync(empty, { recursive: true })
    writeFileSync(join(empty, 'notes.txt'), 'nothing')
    await expect(recoverCluster(empty, founding)).rejects.toBeInstanceOf(StorageError)
    for (const bad of [{ cluster: 'shop' }, { cluster: '' }, { id: '' }, { address: 7 as never }]) {
      await expect(recoverCluster(path, { ...founding, ...bad })).rejects.toBeInstanceOf(
        ConfigError,
      )
    }
  })
})
