import { AsyncLocalStorage } from 'node:async_hooks'
import {
  firstValueFrom,
  ignoreElements,
  interval,
  lastValueFrom,
  map,
  materialize,
  merge,
  of,
  take,
  tap,
  timer,
  toArray,
  type Observable,
} from 'rxjs'
import { combine, defineMachine, partsOf, type NodeOf } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import {
  commitsFrom,
  leaderChanges,
  propose,
  proposeWhenDue,
  query,
  whileLeader,
} from 'rxraft/operators'
import { replicaInMemory } from 'rxraft/replica'
import { expectStream, network, cluster } from 'rxraft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { TestCluster } from '../adapters/client/harness.ts'
import { handleOf } from '../extensions/thread/inProcess.ts'
import { marbles } from './support.ts'

const counter = defineMachine({
  initial: 0,
  commands: { add: (sum, { by }: { by: number }) => [sum + by, sum + by] },
  queries: { sum: (sum) => sum },
})
const machine = combine({ left: counter, right: counter, ...coordination }, { main: 'left' })
type Node = NodeOf<typeof machine>

const add = (by: number) => ({ type: 'add', by }) as const
const SUM = { type: 'sum' } as const
const all = <T>(source$: Observable<T>) => lastValueFrom(source$.pipe(toArray()))

/** Subscribes to each call in a context of its own, in which all its notifications must arrive. */
async function expectOwnContexts(...calls: Observable<unknown>[]): Promise<void> {
  const request = new AsyncLocalStorage<number>()
  onTestFinished(() => request.disable())
  const contexts = (call$: Observable<unknown>) =>
    all(
      call$.pipe(
        materialize(),
        map(() => request.getStore()),
      ),
    )
  const seen = await Promise.all(calls.map((call$, at) => request.run(at, contexts, call$)))
  expect(seen.map((it) => [...new Set(it)])).toEqual(calls.map((_, at) => [at]))
}

it('the operators follow a part on a follower through an election and a stop', () => {
  marbles(({ hot }) => {
    const pair = combine({ left: counter, right: counter })
    const servers = cluster(3, { machine: pair, partitions$: network('30ms (a|bc)') })
    const { right } = partsOf(servers.node('b'), pair)
    const digit = map<number, string>(String)
    timer(60).subscribe(() => void servers.node('b').stop())
    const command$ = hot('20ms 1 29ms 2 4ms |').pipe(map<string, number>(Number), map(add))
    expectStream(command$.pipe(propose(right, { forward: true }), digit)).toBe('24ms 1 27ms 3--|')
    expectStream(
      commitsFrom(right, 1).pipe(
        map(({ command }) => command.by),
        digit,
      ),
    ).toBe('24ms 1 27ms 2 11ms |')
    expectStream(whileLeader(right, () => of(SUM).pipe(query(right), digit))).toBe('45ms 1 18ms |')
    expectStream(leaderChanges(right).pipe(map(({ leader }) => leader?.id ?? 'n'))).toBe(
      '11ms a 25ms n---b 20ms n-(c|)',
    )
    servers.connect(timer(80))
  })
})

describe.each(['a replica', 'the handle of a thread'])('on %s', (host) => {
  async function start(options: object = {}) {
    const replica = await replicaInMemory({ machine, directory: '', ...options })
    const node = (host === 'a replica' ? replica : handleOf(replica).node) as unknown as Node
    onTestFinished(() => node.stop())
    return { node, ...partsOf(node, machine) }
  }

  it('the operators add and remove the name of a part', async () => {
    const { left, right } = await start()
    expect(await all(propose(left)([add(1), add(2)]))).toEqual([1, 3])
    expect(await all(propose(right, { outcomes: true })([add(5)]))).toEqual([
      { value: add(5), ok: true, result: 5 },
    ])
    expect(await all(query(right)([SUM]))).toEqual([5])
    expect(await firstValueFrom(commitsFrom(right, 1))).toMatchObject({ command: add(5) })
  })

  it("proposeWhenDue takes its times from a live query, and reads the node's clock", async () => {
    const { right } = await start({ now: () => 9e14 })
    const time$ = right.liveQuery(SUM).pipe(map((sum) => 8e14 + sum))
    expect(await all(time$.pipe(proposeWhenDue(right, add(1)), take(2)))).toEqual([1, 2])
  })

  it("a stop is no error for the leader's work", async () => {
    const { node, left } = await start()
    const endless = {
      *[Symbol.iterator]() {
        for (;;) yield add(1)
      },
    }
    const work = () =>
      merge(propose(left, { concurrency: 2 })(endless), interval(1).pipe(map(add), propose(left)))
    const first$ = whileLeader(node, work).pipe(tap(() => void node.stop()))
    expect(
      await all(merge(first$, node.role$.pipe(whileLeader(work))).pipe(ignoreElements())),
    ).toEqual([])
  })

  it("a cold call answers in its subscriber's context", async () => {
    const { node, right } = await start()
    await expectOwnContexts(
      node.query(SUM),
      node.query(SUM, { consistency: { atLeast: 9999 }, timeout: 1 }),
      right.propose(add(1)),
      node.snapshot(),
      propose(node)([add(1), add(2)]),
      query(right)([SUM]),
      coordinate(node)
        .lock('door')
        .hold(() => of(1)),
    )
  })
})

it('propose and query take a client', async () => {
  const client = (await TestCluster.open()).client()
  expect(await all(propose(client, { outcomes: true })([1, 1000, 2]))).toMatchObject([
    { result: 'counted to 1' },
    { value: 1000, outcome: 'none', error: { code: 'command-failed' } },
    { result: 'counted to 3' },
  ])
  expect(await all(query(client)(['count']))).toEqual([3])
  await expect(all(propose(client)([1000, 1, 1]))).rejects.toMatchObject({
    outcome: 'unknown',
    unconfirmed: 3,
  })
  await expectOwnContexts(client.propose(1), client.query('count'), propose(client)([1]))
  client.close()
  await expect(all(propose(client, { outcomes: true })([1]))).rejects.toMatchObject({
    code: 'closed',
  })
})
