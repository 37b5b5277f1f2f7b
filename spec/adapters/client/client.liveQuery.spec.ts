import { filter, firstValueFrom, map, Subject, tap, type Observable } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import { network } from '../../../adapters/transport/memory.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { raft } from '../../support/standIn.ts'
import { ALL, IN_A_HURRY } from './allowRig.ts'
import { clientOf, counter, site, TestCluster, useWireHere, Wire } from './harness.ts'
import { RawCaller } from './rawCaller.ts'
import { LONG } from '../../support/releaseTier.ts'

const IMPATIENT = { timeout: 1_000 }

function record<T>(answers$: Observable<T>) {
  const answers: T[] = []
  const next$ = new Subject<T>()
  const end = new Promise((resolve) => {
    const complete = () => resolve('complete')
    answers$
      .pipe(tap((it) => next$.next(it)))
      .subscribe({ next: (it) => answers.push(it), error: resolve, complete })
  })
  return {
    answers,
    end,
    next: () => firstValueFrom(next$),
    shows: (answer: T) => eventually(() => answers.at(-1) === answer),
  }
}

it.each(['tcp', 'ws'] as const)(
  'over %s, a live query emits each new answer once, through a transfer and a crash',
  async (wire) => {
    useWireHere(wire)
    const sites = await TestCluster.open()
    const client = sites.client()
    const live = record(client.liveQuery('count'))
    await live.shows(0)
    const leader = await sites.changeLeader()
    await client.apply(0)
    await client.apply(1)
    await live.shows(1)
    leader.stop()
    await client.apply(1)
    await live.shows(2)
    client.close()
    expect([live.answers, await live.end]).toEqual([[0, 1, 2], 'complete'])
  },
)

/** `a` leads. After `lag()`, `c` still hears its heartbeats, but gets no entries. */
async function withLaggard() {
  let lags = false
  const net = network({
    link: (_, to) => filter(({ message }) => !(lags && to === 'c' && message.type === 'append')),
  })
  async function start(id: string) {
    const node = raft({
      id,
      members: [...'abc'],
      machine: counter,
      storage: memory(),
      transport: net.join(id),
      heartbeat: 20,
      log: false,
      electionTimeout: id === 'a' ? [200, 300] : [60_000, 70_000],
    })
    const server = await site(node, IN_A_HURRY)
    onTestFinished(() => server.stop())
    await node.ready()
    return server
  }
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  return { a, b, c, lag: () => void (lags = true) }
}

it('a live query fails rather than go back to the answer of a server that lags', async () => {
  const { a, c, lag } = await withLaggard()
  lag()
  await a.node.apply(1)
  const wire = await Wire.to(a.address)
  const live = record(clientOf({ servers: [wire.address], ...IMPATIENT }).liveQuery('count'))
  await live.shows(1)
  wire.moveTo(c.address)
  expect(await Promise.race([live.end, live.next()])).toMatchObject({ code: 'timeout' })
})

it('a live query leaves a server that begins to lag', LONG, async () => {
  const { a, b, c, lag } = await withLaggard()
  const wire = await Wire.to(b.address)
  wire.isDeaf = true
  const live = record(clientOf({ servers: [c.address, wire.address] }).liveQuery('count'))
  await live.shows(0)
  wire.isDeaf = false
  wire.cut()
  lag()
  await a.node.apply(1)
  await live.shows(1)
})

it('a live query follows a new cluster with a shorter log, and fails when no server is left', async () => {
  const [first, second] = await Promise.all([TestCluster.open('a'), TestCluster.open('a')])
  const wire = await Wire.to(first.addresses[0]!)
  const client = clientOf({ servers: [wire.address], ...IMPATIENT })
  const live = record(client.liveQuery('count'))
  for (const by of [1, 2, 3]) await client.apply(by)
  await live.shows(6)
  wire.moveTo(second.addresses[0]!)
  await live.shows(0)
  second.all[0]!.stop()
  expect(await live.end).toMatchObject({ code: 'unreachable', retryable: true })
})

it('a live query survives the graceful shutdown of its server', async () => {
  const sites = await TestCluster.open()
  const wire = await Wire.to(sites.addresses[0]!)
  const live = record(clientOf({ servers: [wire.address] }).liveQuery('count'))
  await live.shows(0)
  await sites.all[0]!.node.stop()
  wire.moveTo(sites.addresses[1]!)
  await sites.client().apply(1)
  await live.shows(1)
})

it.each([
  ['a check', (may: boolean) => may],
  ['an async check', (may: boolean) => Promise.resolve(may)],
])('%s ends a live query before an answer that the user may no longer see', async (_, decide) => {
  let may = true
  const sites = await TestCluster.open('a', { allow: { ...ALL, query: () => decide(may) } })
  const client = sites.client()
  const live = record(client.liveQuery('count'))
  await live.shows(0)
  await client.apply(1)
  await live.shows(1)
  may = false
  const next = Promise.race([live.end, live.next()])
  await client.apply(1)
  expect(await next).toMatchObject({ code: 'rejected' })
})

it('a slow client gets nothing until it asks for more, and then only the latest answer', async () => {
  const cluster = await TestCluster.open('a')
  const { node, address } = await cluster.leader()
  const caller = await RawCaller.to(address)
  const { id } = await caller.ask('liveQuery', 'count')
  const answers = () => caller.responses.filter((it) => it.id === id).map(({ value }) => value)
  // Clients share a reader, so this one shows when the slow one's answer is ready.
  const quick = record(cluster.client().liveQuery('count'))
  await quick.shows(0)
  for (let i = 0; i < 50; i++) await node.apply(1)
  await quick.shows(50)
  caller.send('more', undefined, { id })
  await eventually(() => answers().length > 1)
  expect(answers()).toEqual([0, 50])
})

it.each<[string, (row: object, list: object[]) => unknown]>([
  ['a new list', (row) => [row]],
  ['an iterator', (row) => [row].values()],
  ['a list that changes in place', (row, list) => Object.assign(list, [row])],
])('the server encodes %s once for all clients of a live query', async (_, resultOf) => {
  let reads = 0
  const list: object[] = []
  const rowOf = (count: number) => ({
    get count() {
      return (reads++, count)
    },
  })
  const machine = { ...counter, query: (count: number) => resultOf(rowOf(count), list) as never }
  const client = (await TestCluster.open('a', {}, { machine, strict: false })).client()
  const text$ = client.liveQuery('count').pipe(map((rows) => JSON.stringify(rows)))
  const views = Array.from({ length: 50 }, () => record(text$))
  const allShow = (count: number) =>
    Promise.all(views.map((it) => it.shows(`[{"count":${count}}]`)))
  await allShow(0)
  for (const count of [1, 2]) {
    reads = 0
    await client.apply(1)
    await allShow(count)
    expect(reads).toBeLessThan(views.length)
  }
})

it('a live query that has ended frees its place on the server', async () => {
  const client = (await TestCluster.open('a', { maxRequests: 1 })).client()
  for (let i = 0; i < 3; i++) expect(await firstValueFrom(client.liveQuery('count'))).toBe(0)
})

it('a live query compares by `isEqual`, and fails with the error of its query', async () => {
  const query = (count: number) => (count < 5 ? count : expect.fail('too high'))
  const client = (await TestCluster.open('a', {}, { machine: { ...counter, query } })).client()
  const coarse = record(client.liveQuery('count', { isEqual: (a, b) => b - a < 2 }))
  expect(() => client.liveQuery('count', Object.is as never)).toThrow('write { isEqual }')
  const fine = record(client.liveQuery('count'))
  for (const count of [0, 1, 2, 3, 4]) {
    await fine.shows(count)
    await coarse.shows(count - (count % 2))
    await client.apply(1)
  }
  expect(await coarse.end).toMatchObject({ code: 'failed', message: 'too high' })
  expect(coarse.answers).toEqual([0, 2, 4])
})
