// @module-tag search
import { map, merge, repeat, retry } from 'rxjs'
import { coordinate, type Coordinator } from 'rxraft/coordination'
import { seeded } from 'rxraft/testing'
import { expect } from 'vitest'
import { createWorld, record } from './world.ts'
import { itSampled } from '../../support/releaseTier.ts'
import { seedsOf } from '../../support/searches.ts'

const SEEDS = seedsOf(Number(process.env['SEEDS'] ?? 3))
const isAscending = (numbers: number[]) => numbers.every((n, i) => i === 0 || n > numbers[i - 1]!)

itSampled(SEEDS, 3)(
  'under crashes, partitions and snapshots, no job is lost and nothing is committed twice: seed %i',
  async (seed) => {
    const world = createWorld({
      seed,
      snapshotEntries: 40,
      snapshotTailBytes: 0,
      fingerprintEntries: 16,
    })
    const { servers, after, pass, settle } = world
    const random = seeded(seed)
    const anyServer = () => servers.ids[Math.floor(random() * 3)]!
    const seen = {
      added: [] as number[],
      done: [] as number[],
      fences: [] as number[],
      firings: [] as number[],
    }
    const attempt = (fence: number) =>
      after(random() * 200).pipe(
        map(() => {
          if (random() < 0.2) throw new Error('broken')
          return fence
        }),
      )
    const program = (shop: Coordinator) =>
      merge(
        shop
          .queue('q')
          .work(({ fence }) => attempt(fence), { concurrency: 2 })
          .pipe(map(({ id, state }) => state === 'done' && seen.done.push(id))),
        shop
          .lock('x')
          .hold(({ fence }) => after(random() * 400, seen.fences.push(fence)))
          .pipe(repeat(), retry({ delay: () => after(10) })),
        shop.schedule('emitted', '* * * * * *').pipe(map(({ due }) => seen.firings.push(+due))),
        shop
          .schedule('run', '* * * * * *', { missed: 'all' })
          .run(() => after(200), { maxLosses: 99 }),
      )
    const failures = record(servers.failures$)
    const programs = record(
      merge(
        ...servers.ids.map((id) =>
          servers.watch(id, (node) =>
            program(coordinate(node, seed % 2 === 0 ? { sessionTimeout: 400 } : {})),
          ),
        ),
      ),
    )

    const faults = [
      world.crash,
      world.restart,
      world.restart,
      world.restart,
      world.isolate,
      world.heal,
    ]
    for (let i = 0; i < 30; i++) {
      const options = {
        key: `k${i % 4}`,
        delay: i % 3 === 0 ? 200 : 0,
        attempts: 99,
        maxLosses: 99,
        backoff: 1,
      }
      world
        .on(anyServer())
        .queue('q')
        .add(i, options)
        .then(
          (id) => seen.added.push(id),
          () => undefined,
        )
      pass(random() < 0.5 ? Math.ceil(random() * 6) : Math.ceil(random() * 700))
      faults[Math.floor(random() * faults.length)]!(anyServer())
    }
    world.heal()
    servers.ids.forEach(world.restart)
    const holdsBefore = seen.fences.length
    pass(7000)
    // A job that has seen several deaths has a backoff.
    const unfinished = async () => {
      const { queues } = await settle(world.on('a').overview())
      return queues.some(({ waiting, delayed }) => waiting + delayed > 0) || queues[0]!.running > 0
    }
    for (let i = 0; i < 200 && (await unfinished()); i++) pass(2100)
    programs.stop()
    pass(1500)

    const shop = world.on('a')
    const jobs = await settle(shop.queue<number, number>('q').jobs('done'))
    const runs = await settle(shop.queue<Date>('run:firings').jobs('done'))
    expect([failures.values, programs.error]).toEqual([[], undefined])
    expect(await settle(shop.overview())).toMatchObject({
      locks: [],
      queues: [
        { waiting: 0, delayed: 0, running: 0, failed: 0, completed: jobs.length },
        { running: 0 },
      ],
    })
    expect(jobs.map(({ id }) => id)).toEqual(expect.arrayContaining(seen.added))
    for (const list of [seen.done, seen.firings, jobs.map(({ value }) => value)])
      expect(list).toEqual([...new Set(list)])
    for (const key of ['k0', 'k1', 'k2', 'k3'])
      expect(jobs.filter((job) => job.key === key).map(({ id }) => id)).toSatisfy(isAscending)
    expect(seen.fences).toSatisfy(isAscending)
    expect(seen.fences.length).toBeGreaterThan(holdsBefore)
    expect(runs.map(({ value }) => +value - +runs[0]!.value)).toEqual(runs.map((_, i) => 1000 * i))
    expect(runs.length).toBeGreaterThan(4)
  },
)
