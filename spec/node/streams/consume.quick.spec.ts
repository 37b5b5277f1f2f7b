import { merge, NEVER, noop, of, timer } from 'rxjs'
import { expect, it } from 'vitest'
import { ConfigError, ConsumerBehind, type ConsumeOptions } from '../../../node/main.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { account, bank, brief, collect, upTo } from './support.ts'
import { positionsOf } from '../../support/positions.ts'

const SHORT_LOG = { snapshotEntries: 3, snapshotTailBytes: 0 }

/** Runs the consumer on every server, and collects what it has handled. */
const mailer = (
  { servers }: ReturnType<typeof bank>,
  handle: () => unknown = noop,
  options: Partial<ConsumeOptions> = {},
) =>
  collect(
    merge(
      ...servers.ids.map((id) =>
        servers.watch(id, (node) => node.consume('mailer', handle, { after: 0, ...options })),
      ),
    ),
    brief,
  )

it('a consumer continues on the next leader where the last one stopped', () => {
  const world = bank()
  const sent = mailer(world, () => timer(100, world.clock))
  world.write(upTo(20))
  world.run(world.a.transfer('b'))
  world.crash('b')
  world.pass(3000)
  expect([...new Set(sent)]).toEqual(upTo(20))
  expect(sent.length).toBeLessThanOrEqual(22)
})

it.each([{}, SHORT_LOG])(
  'a consumer repeats nothing after a restart, and leaves out failed commands: %o',
  (options) => {
    const world = bank({ ids: ['a'], ...options })
    const sent = mailer(world)
    for (const by of upTo(3)) {
      world.write([by, -500])
      world.restart('a')
      world.pass()
    }
    expect(sent).toEqual([1, 2, 3])
  },
)

it('a leader that stops finishes the commit in hand, so the next one repeats nothing', () => {
  const world = bank()
  let calls = 0
  const sent = mailer(world, () => (calls++, timer(100, world.clock)))
  world.write(upTo(5))
  void world.a.stop()
  world.pass(200)
  expect(collect(world.servers.node('b').leader$)).toMatchObject([{ id: 'b' }])
  world.pass()
  expect([calls, sent]).toEqual([5, upTo(5)])
})

it('idle consumers write nothing to the log', () => {
  const { a, write, pass, clock } = bank()
  for (const ms of upTo(3)) collect(a.consume(`every/${ms}`, () => timer(ms, clock), { after: 0 }))
  write([1, 2])
  pass()
  const indexes = collect(a.status$, ({ lastIndex }) => lastIndex)
  pass()
  expect(new Set([...indexes, ...Object.values(positionsOf(a))]).size).toBe(1)
})

it('a handler that fails gets the same commit again, ever later, and the log says so', () => {
  const world = bank()
  const times: number[] = []
  const sent = mailer(world, () => {
    if (times.push(world.clock.now()) < 3) throw new Error('no mail server')
  })
  world.write([1, 2])
  world.pass(1000)
  expect(sent).toEqual([1, 2])
  expect(times.map((at) => at - times[0]!)).toEqual([0, 250, 750, 750])
  expect(world.notices.find(({ code }) => code === 'consumer-failed')?.message).toMatch(
    /"mailer".*Error in .*consume.quick.spec/,
  )
})

it('the log does not quote a huge error of a handler', () => {
  const world = bank()
  mailer(world, () => {
    throw new Error('x'.repeat(100_000))
  })
  world.write([1])
  world.pass(100)
  const notice = world.notices.find(({ code }) => code === 'consumer-failed')
  expect(notice?.message.length).toBeLessThan(3000)
})

it('a server that joins while the consumer is stuck can take over its work', () => {
  const { a, servers, write, run } = bank({ ...SHORT_LOG, joining: ['d'] })
  collect(a.consume('mailer', ({ command }) => (command > 4 ? NEVER : of(0)), { after: 0 }))
  write(upTo(12))
  run(a.change({ voters: ['d'] }))
  const sent = collect(servers.node('d').consume('mailer', noop, { after: 0 }), brief)
  run(a.transfer('d'))
  expect(sent).toEqual(upTo(12).slice(4))
})

it('a requested snapshot does not wait for a consumer, and keeps its commits over a restart', () => {
  const { a, servers, write, restart, pass } = bank({ ids: ['a'], ...SHORT_LOG })
  collect(a.consume('mailer', ({ command }) => (command > 2 ? NEVER : of(0)), { after: 0 }))
  write(upTo(9))
  const taken = collect(a.snapshot())
  pass()
  expect(taken).toEqual([expect.any(Number)])
  restart('a')
  const sent = collect(servers.node('a').consume('mailer', noop, { after: 0 }), brief)
  pass()
  expect(sent).toEqual(upTo(9).slice(2))
})

it('a consumer beyond maxConsumerLagBytes fails, and names the way on', () => {
  const { a, write, pass, clock, notices } = bank({ ...SHORT_LOG, maxConsumerLagBytes: 1000 })
  const sent = collect(
    a.consume('mailer', () => timer(400, clock), { after: 0 }),
    brief,
  )
  write(upTo(12))
  pass()
  expect(sent).toEqual([1, expect.any(ConsumerBehind)])
  expect(notices.map(({ code }) => code)).toContain('consumer-behind')
  const resumed = collect(
    a.consume('mailer', noop, { after: (sent[1] as ConsumerBehind).after }),
    brief,
  )
  write([13])
  expect(resumed.at(-1)).toBe(13)
})

it('a new consumer on a compacted log has to say where it begins', () => {
  const world = bank(SHORT_LOG)
  world.write(upTo(5))
  expect(String(mailer(world)[0])).toContain("{ after: 'now' }")
  world.pass()
  const first = world.a.consume('mailer', () => NEVER, { after: 'now' }).subscribe()
  world.write([6, 7])
  first.unsubscribe()
  expect(mailer(world, noop, { after: 'now' })).toEqual([6, 7])
})

it.each(['a', 'b'])('a consumer holds back compaction until %s forgets it', (id) => {
  const { a, servers, write, run } = bank(SHORT_LOG)
  a.consume('mailer', noop, { after: 0 }).subscribe().unsubscribe()
  write(upTo(9))
  const b = servers.node('b')
  expect(b.history(1)).toHaveLength(9)
  run(servers.node(id).forgetConsumer('mailer'))
  expect(positionsOf(b)).toEqual({})
  expect(() => b.history(1)).toThrow('compacted')
})

it('consume refuses wrong arguments, and a second subscription of a name', () => {
  const { a } = bank()
  expect(() => a.consume('"', noop, { after: 0 })).toThrow(ConfigError)
  expect(() => a.consume('mailer', undefined as never, { after: 0 })).toThrow(ConfigError)
  for (const options of [{ from: 1 }, { after: 'then' }, { retryDelay: 0 }]) {
    expect(() => a.consume('mailer', noop, options as never)).toThrow(ConfigError)
  }
  expect(collect(a.consume('mailer', noop, { after: 1000 }))).toEqual([expect.any(ConfigError)])
  const mailer$ = a.consume('mailer', noop, { after: 0 })
  expect([collect(mailer$), collect(mailer$)]).toEqual([[], [expect.any(ConfigError)]])
})

it('each attempt of a consumer gets the commit as it was, whatever a handler has changed', () => {
  const servers = new VirtualCluster<number, number[], number[]>()
  servers.add('a', { members: ['a'], machine: { initial: 0, apply: (n, to) => [n, [...to]] } })
  servers.start('a')
  const node = servers.node('a')
  const seen: unknown[] = []
  const mail = ({ command, result }: { command: number[]; result: number[] }): void => {
    if (seen.push([command.pop(), result.pop()]) < 3) throw new Error('the mail server is down')
  }
  collect(node.consume('mailer', mail, { after: 0, results: true }))
  servers.pass(500)
  collect(node.propose([1, 2]))
  servers.pass(2000)
  expect(seen).toEqual(Array(3).fill([2, 2]))
})

it('a consumer gets a result that is too deep to copy', () => {
  const deep = upTo(10_000).reduce<unknown>((inner) => [inner], 0) as number
  const world = bank({ ids: ['a'], machine: { ...account, apply: (sum) => [sum, deep] } })
  const sent = mailer(world, noop, { results: true })
  world.pass()
  world.write([1])
  world.pass()
  expect(sent).toEqual([1])
})

it('a consumer repeats a commit after an error that cannot be read', () => {
  const world = bank({ ids: ['a'] })
  const revoked = Proxy.revocable({}, {})
  revoked.revoke()
  const cyclic = new AggregateError([])
  cyclic.errors.push(cyclic, cyclic)
  const errors = [revoked.proxy, cyclic]
  const sent = mailer(world, () => {
    if (errors.length > 0) throw errors.pop() as Error
  })
  world.write([1])
  world.pass(2000)
  expect(sent).toEqual([1])
})
