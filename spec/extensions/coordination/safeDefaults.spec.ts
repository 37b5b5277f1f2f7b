import { createRequire } from 'node:module'
import { from, NEVER, noop, of, type Observable } from 'rxjs'
import { combine, defineMachine } from 'rxraft'
import {
  coordinate,
  coordination,
  enqueue,
  ResultNotStored,
  type CoordinateOptions,
  type WorkOptions,
} from 'rxraft/coordination'
import { describe, expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { createWorld, record } from './world.ts'

const IDS = [...'abc']
const [HOUR, DAY] = [3_600_000, 86_400_000]

describe('the signal of a job aborts before another worker gets that job', () => {
  type World = ReturnType<typeof createWorld>
  const FAULTS: Record<string, (world: World) => void> = {
    'its server is cut off': ({ isolate }) => isolate('c'),
    'the leader is cut off with it': ({ servers }) => servers.partition([['a'], ['c']]),
    'its server stops': ({ servers }) => void servers.node('c').stop({ timeout: 1000 }),
  }
  const SETTINGS: CoordinateOptions[] = [{}, { sessionTimeout: 5000 }, { sessionTimeout: 20_000 }]
  const cases = Object.keys(FAULTS).flatMap((fault) =>
    SETTINGS.map((settings, i) => [fault, settings, 700 * i] as const),
  )

  it.each(cases)('when %s, with %j', async (fault, settings, delay) => {
    const world = createWorld({ isSlow: true }, settings)
    const { b, c, settle, pass, endless } = world
    const { starts, work } = endless()
    await settle(b.queue('q').add('first', { key: 'ann' }))
    record(c.queue('q').work(work))
    pass(3000 + delay)
    record(b.queue('q').work(work))
    FAULTS[fault]!(world)
    pass(31_000)
    world.servers.partition([['c']])
    pass(35_000)
    expect(starts[0]!.abortedAt).toBeLessThan(starts[1]!.at)
  })

  it('and the job runs again after a long outage, without an attempt less', async () => {
    const { a, settle, pass, endless, isolate, heal } = createWorld({ isSlow: true })
    const { starts, work } = endless()
    await settle(a.queue('q').add('x', { attempts: 1, maxLosses: 1 }))
    record(a.queue('q').work(work))
    pass(1000)
    isolate('a', 'b', 'c')
    pass(40_000)
    heal()
    pass(10_000)
    expect(starts.map(({ abortedAt }) => abortedAt !== undefined)).toEqual([true, false])
  })
})

describe('the result of a job', () => {
  const other = createRequire(import.meta.url)(
    '../../../node_modules/rxjs/dist/bundles/rxjs.umd.min.js',
  ) as {
    of: (...values: number[]) => Observable<number>
  }
  function* steps() {
    yield 1
  }
  async function resultOf(handle: () => unknown) {
    const { a, b, settle, pass } = createWorld()
    const worker = record(a.queue('q').work(handle))
    const result = b.queue('q').result(await settle(b.queue('q').add('x')))
    const outcome = await settle(result.catch((error: unknown) => error))
    pass(10)
    expect(worker.values).toMatchObject([{ state: 'done' }])
    return outcome
  }

  it.each<[string, () => unknown, unknown]>([
    ['an array', () => [1, 2, 3], [1, 2, 3]],
    ['an empty array', () => [], []],
    ['a Set', () => new Set([1, 2]), new Set([1, 2])],
    ['a Map', () => new Map([[1, 2]]), new Map([[1, 2]])],
    ['a string', () => 'ab', 'ab'],
    ['nothing', noop, undefined],
    ['a promise', () => Promise.resolve([1, 2]), [1, 2]],
    ['an Observable', () => from([1, 2]), 2],
    ['an Observable of another copy of RxJS', () => other.of(1, 2), 2],
    ['an Observable of another library', () => ({ '@@observable': () => of(1, 2) }), 2],
    ['a promise of an Observable', () => Promise.resolve(other.of(1, 2)), 2],
    ['a generator', steps, 1],
  ])('arrives whole if the handler returns %s', async (_, handle, result) => {
    expect(await resultOf(handle)).toEqual(result)
  })

  it.each<[string, () => unknown]>([
    ['600 kB', () => 'x'.repeat(600_000)],
    ['a function', () => ({ call: noop })],
    ['an iterator', () => new Set([1]).values()],
  ])('rejects, and the job stays done, if the handler returns %s', async (_, handle) => {
    expect(await resultOf(handle)).toBeInstanceOf(ResultNotStored)
  })

  it('is called a result in the path of its error', async () => {
    const error = Object.assign(new Error('late'), { code: 7 })
    expect(String(await resultOf(() => ({ error })))).toContain(': result.error.code: ')
  })

  it('has the form of the result of a lock', () => {
    const { a, pass } = createWorld()
    const held = [() => [1, 2], () => other.of(1, 2)].map((work) =>
      record(a.lock('l').hold<unknown>(work)),
    )
    pass(100)
    expect(held.map(({ values }) => values)).toEqual([[[1, 2]], [1, 2]])
  })
})

describe('a job with runAt', () => {
  it.each([
    ['the servers are down until an hour before it', 1000, 2 * DAY - HOUR, 'abc'],
    ['they are down until after it', 1000, 3 * DAY, 'abc'],
    ['they stop before the next tick', 0, 3 * DAY, 'abc'],
    ['only a follower keeps the time', 1000, 3 * DAY, 'c'],
  ])('is due at that time when %s', async (_, runsFor, backAt, coordinating) => {
    const { a, on, settle, pass, now, crash, restart } = createWorld({ isSlow: true })
    const added = a.queue('q').add('x', { runAt: new Date(2 * DAY) })
    await settle(added)
    pass(runsFor)
    for (const id of IDS) crash(id)
    pass(backAt - now())
    for (const id of IDS) restart(id)
    for (const id of coordinating) on(id)
    pass(coordinating === 'c' ? 65_000 : 5000)
    expect(
      await settle(
        on('c')
          .queue('q')
          .get(await added),
      ),
    ).toMatchObject(backAt > 2 * DAY ? { state: 'waiting' } : { state: 'delayed', dueAt: 2 * DAY })
  })

  it('starts at its time, also behind many others', async () => {
    const { a, settle, pass, now } = createWorld()
    const job = (ms: number) => ({ value: ms, runAt: new Date(ms) })
    await settle(a.queue('many').addAll(Array.from({ length: 300 }, () => job(2000))))
    await settle(a.queue('q').addAll([job(3000), job(2000)]))
    const { values } = record(a.queue<number>('q').work(({ value }) => now() - value))
    pass(3000)
    expect(values.map(({ result }) => Math.floor((result as number) / 20))).toEqual([0, 0])
    expect((await settle(a.queue('many').counts())).waiting).toBe(300)
  })

  it('keeps its date as the first job of a command', async () => {
    const app = defineMachine({
      initial: 0,
      clock: true,
      commands: {
        book: (state, _, context) => [
          state,
          enqueue(context, 'q', 'x', { runAt: new Date(2 * DAY) }),
        ],
      },
    })
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    const machine = combine({ app, ...coordination }, { main: 'app' })
    servers.add('a', { members: ['a'], machine: machine as never, scheduler: servers.clock })
    onTestFinished(servers.stop)
    servers.start('a')
    await servers.settle(servers.node('a').apply({ type: 'book' }))
    servers.crash('a')
    servers.pass(3 * DAY)
    servers.start('a')
    const later = coordinate(servers.node('a')).queue('q')
    servers.pass(1000)
    expect((await servers.settle(later.counts())).waiting).toBe(1)
  })
})

describe('an option that a worker leaves out', () => {
  const BIG = 'x'.repeat(500_000)

  /** Each worker runs three jobs, and leaves. */
  async function afterWorkers(handle: () => unknown, ...workers: WorkOptions[]) {
    const world = createWorld({ isSlow: true })
    const queue = world.a.queue('q')
    for (const [i, options] of workers.entries()) {
      const worker = record(queue.work(handle, options))
      const jobs = [1, 2, 3].map((n) => ({ value: n, attempts: 1, once: `${i}.${n}` }))
      await world.settle(queue.addAll(jobs))
      await world.flow(200)
      worker.stop()
    }
    return { ...world, queue }
  }
  const fail = () => Promise.reject(new Error('no'))

  it.each<[WorkOptions[], () => unknown, object]>([
    [[{ keep: 2 }, {}], noop, { done: 2 }],
    [[{ keep: 2 }, { keepFor: DAY }], noop, { done: 2 }],
    [[{ keep: 2 }, { keep: 4 }], noop, { done: 4 }],
    [[{ keepBytes: 1_200_000 }, { keep: 9 }], () => BIG, { done: 2 }],
    [[{ keepBytes: 1_200_000 }, { keepBytes: Infinity }], () => BIG, { done: 5 }],
    [[{ keepFailed: 1 }, {}], fail, { failed: 1 }],
    [[{ keepFailed: 1 }, { keepFailed: Infinity }], fail, { failed: 4 }],
    [[{ limit: { per: HOUR, max: 4 } }, {}], noop, { done: 4 }],
    [[{ limit: { per: HOUR, max: 2 } }, { limit: Infinity }], noop, { done: 6 }],
  ])('changes nothing for its queue: %j', async (workers, handle, counts) => {
    const { queue, settle } = await afterWorkers(handle, ...workers)
    expect(await settle(queue.counts())).toMatchObject(counts)
  })

  it.each<[WorkOptions, number, boolean]>([
    [{ keep: 100 }, 6, true],
    [{ keepFor: 30 * DAY, onceFor: 30 * DAY }, 6, false],
    [{}, 0, true],
  ])('changes no age limit: %j', async (options, done, isNew) => {
    const { servers, on, pass, settle } = await afterWorkers(noop, options, {})
    // Each restart counts for a day.
    for (let day = 0; day < 9; day++) {
      IDS.forEach(servers.crash)
      pass(DAY)
      IDS.forEach(servers.start)
      on('a')
      pass(4000)
    }
    const queue = on('a').queue('q')
    expect((await settle(queue.counts())).done).toBe(done)
    expect((await settle(queue.addOnce(1, { once: '1.1' }))).isNew).toBe(isNew)
  })

  it('changes nothing if a worker of 0.9 leaves it out', async () => {
    const { servers, queue, settle, pass } = await afterWorkers(noop, { keep: 2 })
    const retention = { keepBytes: 16 * 2 ** 20, keepFor: 7 * DAY }
    const session = { id: 'old', label: 'old', timeout: 30_000 }
    const defaults = { keep: 10_000, onceFor: DAY, retention }
    const work = { type: 'work', name: 'q', session, reports: [], take: 0, ...defaults } as const
    await settle(servers.node('a').apply(['coordination', work]))
    record(queue.work(noop))
    await settle(queue.add(4))
    pass(100)
    expect((await settle(queue.counts())).done).toBe(2)
  })

  it('changes nothing for the runs of a schedule', async () => {
    const { a, b, pass, settle } = createWorld({ isSlow: true })
    const first = record(a.schedule('s', '* * * * * *').run(noop, { keep: 2 }))
    pass(2000)
    first.stop()
    record(b.schedule('s', '* * * * * *').run(noop))
    pass(5000)
    expect((await settle(a.queue('s:firings').counts())).done).toBe(2)
  })
})

describe('four silent waiters keep a lock idle for no longer than one would', () => {
  it.each([
    ['the holder is silent with them', 'c', 0],
    ['the holder ends soon after', 'b', 1000],
    ['the holder ends long after', 'b', 100_000],
  ] as const)('when %s', (_, holder, endsAfter) => {
    const { a, on, pass, now, isolate, endless } = createWorld({ isSlow: true })
    const holding = record(
      on(holder)
        .lock('l')
        .hold(() => NEVER),
    )
    pass(100)
    for (let i = 0; i < 4; i++)
      record(
        on('c')
          .lock('l')
          .hold(() => NEVER),
      )
    pass(100)
    const { starts, work } = endless()
    record(a.lock('l').hold(work))
    pass(100)
    isolate('c')
    pass(endsAfter)
    holding.stop()
    const freeAt = now()
    pass(33_000)
    expect(starts.map(({ at }) => at > freeAt)).toEqual([true])
  })

  it('and those that answer keep their order', () => {
    const { on, pass, isolate, after } = createWorld({ isSlow: true })
    record(
      on('c')
        .lock('l')
        .hold(() => NEVER),
    )
    const order: number[] = []
    for (const [i, id] of [...'bcacb'].entries()) {
      pass(100)
      record(
        on(id)
          .lock('l')
          .hold(() => (id !== 'c' && order.push(i), after(1000))),
      )
    }
    pass(100)
    isolate('c')
    pass(36_000)
    expect(order).toEqual([0, 2, 4])
  })
})

it.each(['c', 'bc'])('a fast schedule loses no firing while only %s coordinate', async (ids) => {
  const { a, on, settle, pass, now, servers } = createWorld()
  await settle(a.queue('q').setSchedule('x', { every: 100 }, 1))
  IDS.forEach(servers.crash)
  IDS.forEach(servers.start)
  const [shop] = [...ids].map((id) => on(id))
  const { values } = record(shop!.queue('q').work(({ due }) => Number(due)))
  pass(2050 - now())
  values.length = 0
  pass(2000)
  expect(values.map(({ result }) => result)).toEqual(
    Array.from({ length: 20 }, (_, i) => 2100 + 100 * i),
  )
})
