import { asapScheduler, asyncScheduler, map, noop, tap, type Observable } from 'rxjs'
import { combine, partsOf, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { rowsOf, Table } from 'rxraft/table'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createWorld, record } from '../../extensions/coordination/world.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { Servers } from '../machines/durable/support.ts'
import { account } from './support.ts'

type Rows = Table<string, number>

/** Each view takes a rest when its subscriber calls `work`, because that takes time. */
function start(id: string) {
  const query = vi.fn((rows: Rows, _: null) => rows.get('n'))
  const apply = (rows: Rows, n: number) => [rows.with('n', n), n] as const
  const machine = combine({
    own: { initial: Table.from<string, number>([['n', 0]]), apply, query },
  })
  const servers = new VirtualCluster<never, never, never>()
  onTestFinished(servers.stop)
  const { clock } = servers
  let worked = 0
  const scheduler = { now: () => clock.now() + worked, schedule: clock.schedule.bind(clock) }
  const options = {
    machine: machine as never,
    members: [...'abc'],
    scheduler,
    heartbeat: 1_000,
    electionTimeout: [9_000, 18_000] as const,
  }
  for (const [i, name] of [...'abc'].entries())
    servers.restart(name, { ...options, random: () => i / 3 })
  servers.pass(12_000)
  const node = servers.node(id)
  const work = (): void => void (worked += 500)
  return { servers, node, part: partsOf(node as never, machine).own, work, query }
}

type World = ReturnType<typeof start>

const VIEWS: Record<string, (part: World['part']) => Observable<unknown>> = {
  liveQuery: (part) => part.liveQuery(null),
  'liveQuery with a comparer': (part) => part.liveQuery(null, Object.is),
  select: (part) => part.select((rows) => rows.get('n')),
  'a row': (part) => rowsOf(part.state$).row('n'),
  'all rows': (part) => rowsOf(part.state$).all$.pipe(map(({ after }) => after)),
  'a page': (part) =>
    rowsOf(part.state$)
      .page((rows) => rows.range())
      .pipe(map(({ rows }) => rows[0]![1])),
}

const ENDS: Record<string, (world: World) => unknown> = {
  'a stop': ({ node }) => node.stop(),
  'a stop that waits for it': ({ node }) => (node.onStop(() => new Promise(noop)), node.stop()),
  'an unsubscription': ({ node }) => node.connect().unsubscribe(),
}

describe.each([
  ['the leader', 'a'],
  ['a follower', 'b'],
])('on %s', (_, id) => {
  describe.each(Object.entries(ENDS))('%s', (ending, end) => {
    it.each(Object.entries(VIEWS))(
      `%s emits the last state before ${ending} completes it`,
      (_, view) => {
        const world = start(id)
        const { servers, node, part, work } = world
        const views = [record(view(part).pipe(tap(work))), record(view(part))]
        // The second result comes while the views rest after the first.
        const write = (n: number, applied: () => void) =>
          node.submit(
            ['own', n] as never,
            { applied, failed: noop },
            { ordered: true, forward: true },
          )
        write(1, () => write(2, () => end(world)))
        servers.pass(6_000)
        for (const { values, isComplete } of views)
          expect([values.at(-1), isComplete]).toEqual([2, true])
      },
    )
  })

  it.each(['a stop', 'a stop that waits for it'])(
    'follow emits every commit before %s completes it',
    async (ending) => {
      const world = start(id)
      const { servers, part, work } = world
      await servers.settle(Promise.all([1, 2, 3, 4].map((n) => part.apply(n))))
      const feed = record(part.follow({ after: 0 }).pipe(tap(work)))
      ENDS[ending]!(world)
      servers.pass(6_000)
      expect([feed.values.length, feed.isComplete]).toEqual([4, true])
    },
  )
})

it('select emits the last state before the end of a single server, which answers within microtasks', async () => {
  let now = 0
  const scheduler = {
    now: () => asyncScheduler.now() + (now += 5),
    schedule: asyncScheduler.schedule.bind(asyncScheduler),
  }
  const node = raft({
    id: 'a',
    machine: account,
    scheduler,
    turnScheduler: asapScheduler,
    proposeTimeout: Infinity,
    log: false,
    storage: memory(),
  })
  const running = node.connect()
  await node.apply(1)
  const view = record(node.select(String))
  await node.apply(1)
  running.unsubscribe()
  expect([view.values.at(-1), view.isComplete]).toEqual(['2', true])
})

it('all subscribers of a live query share its last read', async () => {
  const { servers, node, part, work, query } = start('a')
  record(part.liveQuery(null).pipe(tap(work)))
  const views = [1, 2, 3].map(() => record(part.liveQuery(null)))
  await servers.settle(part.apply(1))
  query.mockClear()
  await servers.settle(node.stop())
  expect(views.map(({ values }) => values.at(-1))).toEqual([1, 1, 1])
  expect(query).toHaveBeenCalledOnce()
})

it.each([
  ['waits for the last answer of a slow database', 5_000, 'xy', []],
  [
    'says so if it has no time for the last answer',
    50,
    'x',
    ['the node stops, but could not update its live views: the time was up'],
  ],
])('a stop %s', async (_, timeout, last, expected) => {
  const servers = new Servers()
  const warnings: string[] = []
  const server = servers
    .add('a', { log: ({ code, message }) => code === 'stop-cut-short' && warnings.push(message) })
    .start((machine) => ({
      query: async (key) => {
        const answer = await machine.query!(key)
        await new Promise((resolve) => servers.clock.schedule(resolve, 100))
        return answer
      },
    }))
  await server.append('x')
  const view = record(server.node.liveQuery('list'))
  await servers.advance(120, 10)
  await server.append('y')
  await servers.settle(server.node.stop({ timeout }))
  expect([view.values.at(-1), view.isComplete, warnings]).toEqual([last, true, expected])
})

it.each(['a', 'b'] as const)(
  'the views of coordination on %s end with what its stop has done',
  async (id) => {
    const world = createWorld()
    const [flag, leader] = [world[id].shared('flag', 0), world[id].leader('cron')]
    const [values, holders] = [record(flag.value$), record(leader.holder$)]
    record(leader.run(world.endless().work))
    await world.flow(100)
    expect(holders.values.at(-1)).toBeDefined()
    await world.settle(flag.set(1))
    await world.settle(world.servers.node(id).stop())
    expect([values.values.at(-1), values.isComplete]).toEqual([1, true])
    expect([holders.values.at(-1), holders.isComplete]).toEqual([undefined, true])
  },
)

it.each(['a', 'b'] as const)(
  'holder$ on %s ends with a release whose query had no time',
  async (id) => {
    const world = createWorld()
    const lock = world[id].lock('report')
    const holders = record(lock.holder$)
    await world.settle(lock.promises.hold(() => world.after(50)))
    world.crash(id)
    expect(holders.values.slice(-2)).toEqual([expect.anything(), undefined])
  },
)

it('a loop over follow gets every commit before a stop ends it, though that takes many turns', async () => {
  const node = raft({ id: 'a', machine: account, log: false, storage: memory() })
  node.connect()
  await Promise.all(Array.from({ length: 3_000 }, () => node.apply(1)))
  let count = 0
  let stopped: Promise<void> | undefined
  for await (const { type } of node.follow({ after: 0 })) {
    stopped ??= node.stop({ timeout: 60_000 })
    if (type === 'commit') count++
  }
  await stopped
  expect(count).toBe(3_000)
})
