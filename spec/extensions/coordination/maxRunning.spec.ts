import { finalize } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

async function setUp(maxRunning: number, jobs: number) {
  const world = createWorld({ strict: true })
  const queue = world.a.queue('q')
  await world.settle(queue.setMaxRunning(maxRunning))
  await world.settle(queue.addAll(Array.from({ length: jobs }, (_, value) => ({ value }))))
  return { ...world, queue }
}

describe('setMaxRunning', () => {
  it.each([1, 2, 3, 7])('runs %i jobs at a time, spread over the workers', async (max) => {
    const { a, b, c, after, pass } = await setUp(max, 63)
    let [running, most] = [0, 0]
    const handle = () => {
      most = Math.max(most, ++running)
      return after(100).pipe(finalize(() => running--))
    }
    const workers = [a, b, c].map((shop) =>
      record(shop.queue('q').work(handle, { concurrency: 8 })),
    )
    pass(Math.ceil(63 / max) * 120)
    const counts = workers.map(({ values }) => values.length)
    expect([most, counts.reduce((sum, count) => sum + count)]).toEqual([max, 63])
    expect(Math.min(...counts)).toBeGreaterThan(12)
  })

  it('aborts nothing when it is lowered, and writes no request while the slots are taken', async () => {
    const { queue, servers, endless, settle, pass } = await setUp(3, 5)
    const { starts, work } = endless()
    record(queue.work(work, { concurrency: 9 }))
    pass(100)
    await settle(queue.setMaxRunning(1))
    const commits = record(servers.node('a').commits$)
    pass(1000)
    expect(starts.map(({ signal }) => signal.aborted)).toEqual([false, false, false])
    expect(commits.values.filter(({ command }) => command[1].type === 'work')).toEqual([])
    expect(await settle(queue.counts())).toMatchObject({ maxRunning: 1, running: 3 })
  })

  type World = Awaited<ReturnType<typeof setUp>> & { leave(): void }

  it.each<[string, (world: World) => unknown]>([
    ['a higher limit', ({ queue }) => queue.setMaxRunning(2)],
    ['no limit', ({ queue }) => queue.setMaxRunning(Infinity)],
    ['a worker that leaves', (world) => world.leave()],
    ['a crash', ({ crash }) => crash('b')],
    ['a removal', ({ queue }) => queue.remove(1)],
    ['a removal and a crash', ({ queue, crash }) => (crash('b'), queue.remove(1))],
    ['a timeout', ({ pass }) => pass(5000)],
    ['a worker that is cut off', ({ isolate, pass }) => (isolate('b'), pass(32_000))],
  ])('wakes a waiting worker after %s', async (_, free) => {
    const world = await setUp(1, 3)
    const { b, c, endless, pass, flow } = world
    const first = record(b.queue('q').work(endless().work, { timeout: 5000 }))
    pass(100)
    const { starts, work } = endless()
    record(c.queue('q').work(work))
    pass(100)
    expect(starts).toHaveLength(0)
    free({ ...world, leave: first.stop })
    await flow(1500)
    expect(starts).toHaveLength(1)
  })

  it.each(['remove', 'delete'])(
    'keeps the slot of a job after %s, until its handler ends',
    async (call) => {
      const { queue, sleep, settle, flow, now } = await setUp(1, 1)
      const starts: number[] = []
      record(queue.work(() => (starts.push(now()), sleep(1000)), { concurrency: 2 }))
      await flow(50)
      await settle<unknown>(call === 'remove' ? queue.remove(1) : queue.delete())
      await settle(Promise.all([queue.setMaxRunning(1), queue.add(1)]))
      expect(await settle(queue.counts())).not.toHaveProperty('isUnattended')
      await flow(1100)
      expect(starts[1]! - starts[0]!).toBeGreaterThanOrEqual(1000)
    },
  )

  it.each([0, 1.5, NaN, '3', undefined])('refuses %s', async (max) => {
    const { a, settle } = createWorld()
    await expect(settle(a.queue('q').setMaxRunning(max as number))).rejects.toThrow(
      /maxRunning.*from 1 on/,
    )
  })
})

describe('many waiting workers', () => {
  async function crowd(count: number, maxRunning: number, sharesSession = false) {
    const world = createWorld()
    const queue = world.a.queue<number>('q')
    await world.settle(queue.setMaxRunning(maxRunning))
    const workers = Array.from({ length: count }, (_, i) =>
      record(
        (sharesSession ? world.b : world.on('abc'[i % 3]!))
          .queue<number>('q')
          .work(({ value }) => world.after(10 + (value % 5) * 10), { concurrency: 4 }),
      ),
    )
    world.pass(100)
    return { ...world, queue, workers }
  }

  it.each([
    [8, 2, 0, false],
    [30, 2, 0, false],
    [30, 2, 0, true],
    [60, 1, 0, false],
    [30, Infinity, 70, false],
  ])(
    'write three commands for a job at most: %i workers, %d slots, a job each %i ms, one session: %s',
    async (count, maxRunning, gap, sharesSession) => {
      const { queue, workers, servers, pass } = await crowd(count, maxRunning, sharesSession)
      const commits = record(servers.node('a').commits$)
      for (let value = 0; value < 40; value++) {
        void queue.add(value)
        pass(gap)
      }
      pass(2000)
      const done = workers.map(({ values }) => values.length)
      expect(done.reduce((sum, jobs) => sum + jobs)).toBe(40)
      expect(Math.max(...done)).toBeLessThanOrEqual(Math.ceil(40 / count) + 2)
      const requests = commits.values.filter(({ command }) => command[1].type === 'work')
      expect(requests.length).toBeLessThanOrEqual(3 * 40)
    },
  )

  it.each([1, 2, Infinity])('step in for those that have left, with %d slots', async (max) => {
    const { queue, workers, pass } = await crowd(12, max)
    for (const worker of workers.slice(0, -1)) worker.stop()
    for (const value of [0, 0, 0]) void queue.add(value)
    pass(500)
    expect(workers.at(-1)!.values).toHaveLength(3)
  })
})
