import { map, noop, take, timer } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { commitsFrom } from '../../../operators/commitsFrom.ts'
import { combine, ConfigError, msgpack, NoState, partsOf, type Commit } from '../../../node/main.ts'
import { journal, write as writeWords } from '../scenarios/support.ts'
import { marbles } from '../../operators/support.ts'
import { append, Servers } from '../machines/durable/support.ts'
import { account, bank, brief, collect, upTo } from './support.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'
import { raft, catchUp } from '../../support/standIn.ts'
import { withoutCommitNews } from '../../support/withoutCommitNews.ts'
import { positionsOf } from '../../support/positions.ts'
import { memory } from 'rxraft/storage/memory'
import { cursorAt } from '../../support/cursorAt.ts'

const marks = ({ command, ok, isReplay }: Commit<number>) => [command, ok, isReplay]

describe('a commit', () => {
  it.each([false, true])(
    'says whether it failed and is a replay, before ready and after (snapshot: %s)',
    (hasSnapshot) => {
      const { servers, write, run, restart, pass } = bank()
      write([100, -500])
      if (hasSnapshot) run(servers.node('b').snapshot())
      restart('b')
      const b = servers.node('b')
      const read = () => [
        collect(commitsFrom(b, 1), marks),
        collect(
          b.follow({ after: 0, includeFailed: true }),
          (event) => event.type === 'commit' && marks(event),
        ),
      ]
      const [live, early] = [collect(b.commits$, marks), read()]
      pass()
      write([-200, 1])
      const all = [
        [100, true, true],
        [-500, false, true],
        [-200, false, false],
        [1, true, false],
      ]
      for (const seen of [...early, ...read(), b.history(1).map(marks)]) expect(seen).toEqual(all)
      expect(live).toEqual(all.slice(hasSnapshot ? 2 : 0))
    },
  )

  it('is no replay if it is applied together with the replayed log', async () => {
    const server = new Servers().add().start()
    await server.append('x')
    server.database.losePower(0)
    const seen = collect(server.start().node.commits$, ({ isReplay }) => isReplay)
    await server.append('y')
    expect(seen).toEqual([true, false])
  })
})

describe('follow', () => {
  it('emits the state, and then the commands that changed it', () => {
    const { a, write } = bank()
    write([100])
    const seen = collect(a.follow(), brief)
    write([-500, 2])
    expect(seen).toEqual(['=100', 2])
  })

  it('continues after a saved cursor, and resets if the log lacks it', () => {
    const { a, write, run } = bank({ snapshotTailBytes: 0 })
    write([1, 2])
    const after = cursorAt(a, a.history(1)[0]!.index)
    expect(collect(a.follow({ after }), brief)).toEqual([2])
    run(a.snapshot())
    expect(collect(a.follow({ after }), brief)).toEqual(['=3'])
  })

  it('resets a reader that is too slow for the log', () => {
    const { a, write, pass, clock } = bank({ snapshotTailBytes: 0, snapshotEntries: 2 })
    const seen = collect(
      a.follow().run(() => timer(100, clock)),
      brief,
    )
    write([1, 2, 3, 4])
    pass()
    expect(seen).toEqual(['=0', '=10'])
  })

  it('resets when an upgrade has changed the state', () => {
    const machine = { ...account, version: 0, upgrade: (sum: number) => 100 * sum }
    const { servers, write, run, restart, pass } = bank({ ids: ['a'], machine })
    write([3])
    machine.version = 1
    restart('a')
    const seen = collect(servers.node('a').follow(), brief)
    pass()
    run(servers.node('a').upgrade())
    expect(seen).toEqual(['=3', '=300'])
  })

  it('is silent while its server differs, and resets after the repair, as live views do', () => {
    let isBroken = false
    const apply: typeof account.apply = (sum, by, context) =>
      account.apply(sum, isBroken ? -Infinity : by, context)
    const { servers, write, pass, run } = bank(
      { machine: { ...account, apply } },
      withoutCommitNews,
    )
    const c = servers.node('c')
    const seen = [collect(c.follow(), brief), collect(c.state$), collect(c.liveQuery('digits'))]
    collect(servers.failures$)
    const raw = collect(commitsFrom(c, 1))
    // `c` applies the command last.
    servers
      .node('b')
      .commits$.pipe(take(1))
      .subscribe(() => (isBroken = true))
    write([100])
    pass(50)
    isBroken = false
    pass(1000)
    write([10])
    run(c.repair({ from: 'a' }))
    pass(2000)
    write([1])
    pass(50)
    expect(seen).toEqual([
      ['=0', '=110', 1],
      [0, 110, 111],
      [{ digits: 1 }, { digits: 3 }],
    ])
    expect(raw.at(-1)).toMatchObject({ code: 'compacted' })
  })

  it('calls no handler after it is unsubscribed, and errors with a handler that throws', () => {
    const { a, write } = bank()
    write([1, 2, 3])
    const handled: unknown[] = []
    collect(
      a
        .follow({ after: 0 })
        .run((event) => handled.push(brief(event)))
        .pipe(take(1)),
    )
    expect(handled).toEqual([1])
    expect(collect(a.follow().run(() => JSON.parse('{')))).toEqual([expect.any(SyntaxError)])
  })

  it('leaves the event loop to others while it reads a long log', () => {
    const { a, write, clock, pass } = bank()
    write(upTo(10))
    const busy = (): void => clock.runUntil(clock.now() + 1)
    const seen = collect(a.follow({ after: 0 }).run(busy), brief)
    expect(seen).toEqual(upTo(4))
    pass()
    expect(seen).toEqual(upTo(10))
  })

  it('errors at a witness, and refuses wrong options', () => {
    const { servers, a } = bank({ witnesses: ['c'] })
    expect(collect(servers.node('c').follow())).toEqual([expect.any(NoState)])
    for (const options of [{ from: 1 }, { after: -1 }, { after: 'one' }, 5]) {
      expect(() => a.follow(options as never)).toThrow(ConfigError)
    }
  })
})

describe('for await', () => {
  function start(codec = msgpack<number>()) {
    const node = raft({ id: 'a', machine: account, codec, storage: memory() })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    return { node, running }
  }

  it('decodes no more than a page ahead of the loop', async () => {
    const codec = msgpack<number>()
    let decoded = 0
    const { node } = start({
      encode: (by) => codec.encode(by),
      decode: (bytes) => (decoded++, codec.decode(bytes)),
    })
    await Promise.all(upTo(2000).map((by) => node.apply(by)))
    const seen: unknown[] = []
    decoded = 0
    for await (const event of node.follow({ after: 0 })) {
      expect(decoded - seen.length).toBeLessThanOrEqual(512)
      if (seen.push(brief(event)) === 2000) break
    }
    expect(seen).toEqual(upTo(2000))
  })

  it.each(['stop', 'abort', 'return'] as const)('ends on %s while it waits', async (how) => {
    const { node, running } = start()
    const controller = new AbortController()
    const events = node.follow({ signal: controller.signal })[Symbol.asyncIterator]()
    await events.next()
    const waiting = events.next()
    if (how === 'stop') running.unsubscribe()
    else if (how === 'abort') controller.abort()
    else await events.return!()
    expect([await waiting, await events.next()]).toMatchObject([{ done: true }, { done: true }])
  })

  it('throws the error of the stream', async () => {
    const witness = bank({ witnesses: ['c'] }).servers.node('c')
    const first = witness.follow()[Symbol.asyncIterator]().next()
    catchUp()
    await expect(first).rejects.toThrow(NoState)
  })
})

describe('live views', () => {
  it('emit the present value and each change, but no state of the replay', () => {
    const { servers, write, restart, pass } = bank()
    write([1, 2])
    restart('b')
    const b = servers.node('b')
    const seen = [
      collect(b.state$),
      collect(b.select((sum) => sum > 4)),
      collect(b.liveQuery('digits')),
    ]
    pass()
    write([0, 1, -9, 6])
    expect(seen).toEqual([
      [3, 4, 10],
      [false, true],
      [{ digits: 1 }, { digits: 2 }],
    ])
  })

  it('run in marbles, as follow and consume do', () => {
    marbles(({ hot, expectObservable }) => {
      const words$ = hot('----------------x-----y-----')
      const lengths = '   ------------0-----1-----2---|'
      const events = '    ------------r-----x-----y---|'
      const consumed = '  --------------------x-----y-|'
      const end$ = hot('  ----------------------------|')
      const servers = cluster(3, { machine: journal })
      const a = servers.node('a')
      expectObservable(a.select(({ length }) => String(length))).toBe(lengths)
      expectObservable(
        a.follow().pipe(map((event) => (event.type === 'reset' ? 'r' : event.command))),
      ).toBe(events)
      expectObservable(a.consume('slow', () => timer(2), { after: 0 }).pipe(map(brief))).toBe(
        consumed,
      )
      writeWords(servers, 'a', words$)
      servers.connect(end$)
    })
  })
})

it.each([undefined, 'left'] as const)('a part has streams of its own (main: %s)', async (main) => {
  const world = new Servers()
  const machine = combine({ left: account, right: account }, main && { main })
  const node = raft({
    id: 'a',
    machine,
    scheduler: world.clock,
    turnScheduler: world.clock,
    storage: memory(),
  })
  const { left, right } = partsOf(node, machine)
  const handled: number[] = []
  const seen = [
    collect(left.state$),
    collect(left.select((sum) => [sum])),
    collect(left.liveQuery('digits')),
    collect(left.follow(), brief),
    collect(left.follow({ query: 'digits' }), brief),
    collect(
      left.consume('left', ({ command }) => handled.push(command), { after: 0 }),
      brief,
    ),
  ]
  node.connect()
  await world.settle(right.apply(5))
  await world.settle(left.apply(10))
  await world.settle(right.apply(5))
  expect(seen).toEqual([
    [0, 10],
    [[0], [10]],
    [{ digits: 1 }, { digits: 2 }],
    ['=0', 10],
    ['={"digits":1}', 10],
    [10],
  ])
  expect(handled).toEqual([10])
})

describe('a durable machine', () => {
  it('has live queries, and resets with the result of a query, in place of a state', async () => {
    const world = new Servers()
    const server = world.add().start(() => ({ commitDelay: 1000 }))
    await server.append('x')
    const { node } = server
    const seen = [collect(node.follow({ query: 'list' }), brief), collect(node.liveQuery('list'))]
    const { index } = node.history(1)[0]!
    expect(collect(node.follow())).toEqual([
      { type: 'reset', index, cursor: cursorAt(node, index) },
    ])
    await server.append('y')
    expect(seen).toEqual([
      ['="x"', append('y')],
      ['x', 'xy'],
    ])
    expect(String(collect(node.state$)[0])).toContain('use liveQuery')
  })

  it('keeps failures and positions in its database', async () => {
    const world = new Servers()
    const server = world.add().start(() => ({
      apply: (entries) => entries.map(() => ({ ok: false, error: 'refused' })),
    }))
    collect(server.node.consume('mailer', noop, { after: 0 }))
    await world.settle(server.node.ready())
    await world.advance(10)
    server.node.submit(append('x'), { applied: noop, failed: noop })
    await world.advance(10)
    const positions = positionsOf(server.node)
    await world.settle(server.start().node.ready())
    expect(server.node.history(1)).toMatchObject([{ ok: false }])
    expect(positionsOf(server.node)).toEqual({ mailer: positions['mailer']! + 1 })
  })
})
