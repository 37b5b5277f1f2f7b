import { SpanStatusCode } from '@opentelemetry/api'
import { AlwaysOffSampler, type ReadableSpan } from '@opentelemetry/sdk-trace-base'
import { concatMap, delay, firstValueFrom, Observable, of, pipe } from 'rxjs'
import { defineMachine, type NodeOf, type Step, type Storage } from 'rxraft'
import { traced } from 'rxraft/opentelemetry'
import { memory } from 'rxraft/storage/memory'
import { latency } from 'rxraft/transport/memory'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { expect, expectTypeOf, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { startSdk } from './sdk.ts'
import { raft } from '../../support/standIn.ts'

/** `a` leads. A message takes 10 ms, and a save as long as `disks` says. A command or a query of `n` takes `n` ms. */
async function start(disks: Record<string, number> = { a: 3, b: 5, c: 5 }) {
  const sdk = startSdk()
  const clock = new VirtualClock()
  let busy = 0
  const scheduler = { now: () => clock.now() + busy, schedule: clock.schedule.bind(clock) }
  const work = (ms: number) => (ms < 0 ? fail() : (busy += ms))
  const machine = {
    initial: 0,
    apply: (count: number, ms: number) => (work(ms), [count + 1, count + 1] as const),
    query: (count: number, ms: number) => (work(ms), count),
  }
  const servers = new VirtualCluster<number, number, number, number, number>(
    { link: () => latency(10, clock) },
    clock,
  )
  const members = [...'abc']
  for (const [i, id] of members.entries()) {
    const storage: Storage = pipe(
      concatMap((request) => of(request).pipe(delay(disks[id]!, clock))),
      memory(),
    )
    const timers = { electionTimeout: [2000, 4000] as const, heartbeat: 500, random: () => i / 3 }
    servers.restart(id, { members, machine, storage, scheduler, strict: false, ...timers })
  }
  onTestFinished(servers.stop)
  const on = (id: string) => traced(servers.node(id) as NodeOf<typeof machine>, sdk.options)
  for (const id of members) await servers.settle(servers.node(id).apply(0))
  await servers.advance(100)
  const phasesOf = (name: string, at = -1) =>
    Object.fromEntries(
      sdk
        .childrenOf(sdk.named(name).at(at)!)
        .map((span) => [span.name.slice('rxraft.'.length), lengthOf(span)]),
    )
  return { ...sdk, servers, on, phasesOf }
}

function fail(): never {
  throw new Error('sold out')
}

const lengthOf = ({ duration: [seconds, nanos], attributes }: ReadableSpan) =>
  attributes['rxraft.unfinished'] ? 'unfinished' : Math.round(seconds * 1e3 + nanos / 1e6)

it('a command at the leader shows its disk, its quorum and its machine, within the request', async () => {
  const { servers, on, within, named, childrenOf, phasesOf } = await start()
  expect(await servers.settle(within('request', () => on('a').apply(7)))).toBe(4)
  // Both followers apply the command before the leader does, on the clock that all three share.
  expect(phasesOf('rxraft.apply')).toEqual({ queue: 0, disk: 3, quorum: 25 + 2 * 7, machine: 7 })
  const [span] = childrenOf(named('request')[0]!)
  const { appliedIndex } = await firstValueFrom(servers.node('a').status$)
  expect(span!.attributes).toEqual({
    'rxraft.server': 'a',
    'rxraft.role': 'leader',
    'rxraft.index': appliedIndex,
    'rxraft.term': 1,
  })
})

it('a command at a follower spends the way to the leader and back in the queue', async () => {
  const { servers, on, named, phasesOf } = await start()
  await servers.settle(on('b').apply(0))
  expect(phasesOf('rxraft.apply')).toMatchObject({ queue: 20, disk: 5, machine: 0 })
  expect(phasesOf('rxraft.apply')['quorum']).toBeGreaterThanOrEqual(5)
  expect(named('rxraft.apply')[0]!.attributes['rxraft.role']).toBe('follower')
})

it('a quorum can commit before the own disk is done', async () => {
  const { servers, on, phasesOf } = await start({ a: 40, b: 5, c: 5 })
  await servers.settle(on('a').apply(0))
  expect(phasesOf('rxraft.apply')).toMatchObject({ disk: 'unfinished', quorum: 25 })
})

it('commands that overlap get their own indexes and times', async () => {
  const { servers, on, named, phasesOf } = await start()
  const [node, indexes] = [on('a'), [] as number[]]
  const apply = () => node.apply(0, { onQueued: (index) => indexes.push(index) })
  const first = apply()
  await servers.advance(12)
  await servers.settle(Promise.all([first, apply(), apply()]))
  expect(named('rxraft.apply').map((span) => span.attributes['rxraft.index'])).toEqual(indexes)
  expect(indexes.map((index) => index - indexes[0]!)).toEqual([0, 1, 2])
  expect([0, 1, 2].map((i) => phasesOf('rxraft.apply', i)['quorum'])).toEqual([25, 25, 25])
})

it('a timeout shows where the call was stuck, and a failed command shows its error', async () => {
  const { servers, on, named, phasesOf } = await start()
  await expect(servers.settle(on('a').apply(-1))).rejects.toThrow('sold out')
  servers.partition([['a']])
  await expect(servers.settle(on('a').apply(0, { timeout: 600 }))).rejects.toThrow()
  expect(phasesOf('rxraft.apply')).toEqual({ queue: 0, disk: 3, quorum: 'unfinished' })
  expect(named('rxraft.apply')).toMatchObject([
    { status: { code: SpanStatusCode.ERROR }, attributes: { 'error.type': 'command-failed' } },
    { attributes: { 'error.type': 'timeout', 'rxraft.outcome': 'unknown' } },
  ])
  await expect(servers.settle(on('a').read(0, { timeout: 50 }))).rejects.toThrow()
  expect(phasesOf('rxraft.read')).toEqual({ queue: 0, quorum: 'unfinished' })
})

it('the time of an election counts for the queue', async () => {
  const { servers, on, named, phasesOf } = await start()
  servers.crash('a')
  const options = { timeout: 20_000 }
  const calls = Promise.all([on('c').apply(0, options), on('c').read(0, options)])
  await servers.advance(5000, 50)
  await calls
  expect(phasesOf('rxraft.apply')['queue']).toBeGreaterThan(1000)
  expect(phasesOf('rxraft.read')['queue']).toBeGreaterThan(1000)
  expect(named('rxraft.apply')[0]!.attributes['rxraft.term']).toBe(2)
})

it.each([
  ['a', 20],
  ['b', 20],
])('a read at %s shows its quorum and its machine', async (id, quorum) => {
  const { servers, on, within, phasesOf } = await start()
  expect(await servers.settle(on(id).read(4))).toBe(3)
  expect(phasesOf('rxraft.read')).toEqual({ queue: 0, quorum, machine: 4 })
  await servers.settle(within('request', () => firstValueFrom(on(id).query(6))))
  expect(phasesOf('rxraft.read')).toEqual({ queue: 0, quorum, machine: 6 })
  for (const consistency of ['stale', { within: 1000 }, { atLeast: 1 }] as const) {
    await on(id).read(2, { consistency })
    expect(phasesOf('rxraft.read')).toEqual({ machine: 2 })
  }
})

it('a query outside a trace gets no span', async () => {
  const { servers, on, spans } = await start()
  await servers.settle(firstValueFrom(on('a').query(0)))
  expect(spans()).toEqual([])
})

const till = defineMachine({
  initial: 0,
  commands: { sell: (sum, { cents }: { cents: number }) => [sum + cents, 'sold'] },
  queries: { sum: (sum) => sum },
})

it.each([
  ['no SDK', () => ({}), 0],
  ['no sample', () => startSdk({ sampler: new AlwaysOffSampler() }).options, 0],
  ['a sample', () => startSdk().options, 2],
])('with %s, the steps are followed only during sampled calls', async (_, options, expected) => {
  const plain = raft({ id: 'a', machine: till, log: false, storage: memory() })
  const followers = { all: 0, open: 0 }
  const steps$ = new Observable<Step>((subscriber) => {
    followers.all++
    followers.open++
    subscriber.add(() => followers.open--)
    return plain.tools.steps$.subscribe(subscriber)
  })
  const node = traced({ ...plain, tools: { ...plain.tools, steps$ } }, options())
  expectTypeOf(traced(plain)).toEqualTypeOf(plain)
  node.connect()
  onTestFinished(() => node.stop())
  expect(await node.apply({ type: 'sell', cents: 5 })).toBe('sold')
  expect(await node.read({ type: 'sum' })).toBe(5)
  expect(followers).toEqual({ all: expected, open: 0 })
})

it('says what is wrong with the promise of a replica', () => {
  expect(() => traced(Promise.resolve() as never)).toThrow('await replica()')
})
