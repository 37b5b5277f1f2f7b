// @module-tag search
import { lastValueFrom, noop, tap } from 'rxjs'
import { restoreCluster } from 'rxraft'
import { backupsIn, openArchive, PointUnreachable, replayArchive } from 'rxraft/archive'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { expect, it } from 'vitest'
import { duringTest } from '../../support/duringTest.ts'
import { FIRST_SEED, runsOf } from '../../support/searches.ts'
import { Archiving, refuse, Shelf } from './support.ts'

/** Each order of commands gives another state. Some fail, and version 1 has another rule. */
const machineAt = (version: number, clock: boolean) => ({
  version,
  clock,
  initial: 1,
  apply(hash: number, command: number, context: { version?: number }) {
    if (command % 7 === 0) throw new Error('refused')
    const next = ((context.version ? 37 : 31) * hash + command) % 1_000_003
    return [next, next] as const
  },
  query: (hash: number) => hash,
})

const SEEDS = Array.from({ length: runsOf(16) }, (_, i) => 100 * FIRST_SEED + i)

it.each(SEEDS)(
  'each point that an archive offers equals its record, through elections, partitions, seals, upgrades, repairs, a restore, retention and a failing target (seed %i)',
  async (seed) => {
    const random = seeded(seed)
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!
    const [hasClock, snapshotTailBytes] = [seed % 2 === 0, pick([300, 1e6, 1e6])]
    const machine = machineAt(1, hasClock)
    const options = { machine: machineAt(0, hasClock), snapshotEntries: 10, snapshotTailBytes }
    const s = new Archiving('abc', { backupEvery: 2_000, keepFor: 6_000 }, options)
    s.shelf.logEvery = 300
    /** The state after each command that has succeeded, and when that was first applied. */
    const records = new Map([[0, { state: machine.initial, time: 0 }]])
    const recordAt = (index: number) =>
      records.get(Math.max(...[...records.keys()].filter((it) => it <= index)))!
    const start = (id: string, given = {}): void => {
      s.start(id, given)
      duringTest(s.node(id).commits$, (it) => {
        if (it.ok && !records.has(it.index))
          records.set(it.index, { state: it.result as number, time: Date.now() })
      })
    }
    const any = () => s.node(pick([...'abc']))
    const later = (ms: number) => new Promise<void>((done) => s.cluster.clock.after(ms, done))
    const faults = [
      () => start(pick([...'abc']), { machine }),
      () => start(pick([...'abc']), { machine }),
      () => s.isolate(pick([...'abc'])),
      s.heal,
      s.heal,
      () => void any().promises.upgrade().catch(noop),
      () => void any().promises.seal().catch(noop),
      () => void any().promises.repair().catch(noop),
      () => (s.shelf.before = () => later(1_000 * random())),
      () => (s.shelf.before = () => random() < 0.5 && refuse('down')),
      () => (s.shelf.before = noop),
      () => (s.shelf.before = noop),
    ]
    let offered = 0
    let hasGaps = false
    const orGap = (error: unknown): undefined => {
      if (!(error instanceof PointUnreachable)) throw error
      if (error.reason !== 'missing' && !error.message.includes('after a restart')) throw error
      hasGaps = true
    }
    async function check(lineage: string) {
      const copy = new Shelf()
      for (const [key, bytes] of s.shelf.objects) copy.objects.set(key, bytes)
      const backups = await backupsIn(copy, { lineage })
      const open = (point: object) => openArchive(copy, { machine, lineage, ...point }).catch(orGap)
      const newest = (await open({}))?.index ?? backups.at(-1)!.index
      const [{ index: oldest, time: since }] = backups as [(typeof backups)[0]]
      const index = oldest + Math.floor(random() * (newest - oldest + 1))
      const time = since + Math.floor(random() * (Date.now() - since))
      for (const point of [{ index: newest }, { index }, { time }]) {
        const past = await open(point)
        if (past === undefined) continue
        offered++
        expect(await past.read(null as never)).toBe(recordAt(past.index).state)
        // A stamp is older than its commit, and a backup a little younger than its name.
        const isExact = !hasClock && backups.every((it) => it.index !== past.index)
        if (point.time && isExact) expect(recordAt(past.index).time).toBeLessThanOrEqual(time)
      }
      const replayed$ = replayArchive(copy, { machine, lineage }).pipe(
        tap(({ index: at, ok, state }) =>
          expect([ok, state]).toEqual([records.has(at), recordAt(at).state]),
        ),
      )
      await lastValueFrom(replayed$, { defaultValue: undefined }).catch(orGap)
      return newest
    }
    async function live(turns: number, lineage: string): Promise<void> {
      for (let turn = 1; turn <= turns; turn++) {
        if (turn % 3 === 0) pick(faults)()
        any()
          .apply(1 + Math.floor(1_000 * random()))
          .catch(noop)
        await s.pass(200)
        if (turn % 10 === 0) await check(lineage)
      }
      s.heal()
      s.shelf.before = noop
      await s.pass(6_000)
      const last = await s.commit(await s.leader(), 1)
      await s.pass(3_000)
      expect(await check(lineage)).toBeGreaterThanOrEqual(last)
    }

    for (const id of 'abc') start(id)
    const { lineage } = await s.next()
    await live(60, lineage)

    s.crash('abc')
    const past = await openArchive(s.shelf, { machine })
    const [state, at] = [await past.read(null as never), new Date()]
    for (const id of 'abc') {
      const disk = memoryDisk()
      const { index } = await restoreCluster(memory(disk), {
        backup: past.backup(),
        id,
        members: [...'abc'],
        at,
      })
      records.set(index, { state, time: 0 })
      start(id, { machine, storage: memory(disk) })
    }
    const restored = await s.until(() => s.stored.find((it) => it.lineage !== lineage))
    await live(20, restored.lineage)
    expect(await check(lineage)).toBe(past.index)
    expect(offered).toBeGreaterThan(hasGaps ? 10 : 32)
  },
)
