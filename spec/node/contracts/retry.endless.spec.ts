import { NEVER, retry, tap, VirtualTimeScheduler, type Observable } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { defineMachine, type NodeOf } from 'rxraft'
import { coordinate } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { TestCluster } from '../../adapters/client/harness.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

const broken = (): never => {
  throw new Error('broken')
}
const machine = defineMachine({
  initial: 0,
  commands: { add: (count) => [count + 1, count + 1], broken },
  queries: { count: (count) => count, broken },
})

type Call = (node: NodeOf<typeof machine>) => Observable<unknown>

/** Returns the virtual times at which the attempts of a call fail. */
function failuresOf(call: Call, isStopped: boolean): number[] {
  const times: number[] = []
  const scheduler = new TestScheduler(() => undefined)
  scheduler.run(({ hot }) => {
    const servers = cluster(1, { machine })
    const node = servers.node('a')
    servers.connect(hot(isStopped ? '50ms |' : '300ms |'))
    scheduler.schedule(() => {
      const error = () => times.push(scheduler.now())
      const attempts = call(node)
        .pipe(tap({ error }), retry(150))
        .subscribe({ error: () => undefined })
      scheduler.schedule(() => attempts.unsubscribe(), 100)
    }, 100)
  })
  return times
}

describe('retry() without a delay lets time pass', () => {
  it.each<[string, Call, boolean]>([
    ['a query of a stopped node', (node) => node.query({ type: 'count' }), true],
    ['a command of a stopped node', (node) => node.propose({ type: 'add' }), true],
    ['a snapshot of a stopped node', (node) => node.snapshot(), true],
    [
      'a lock of a stopped node',
      (node) =>
        coordinate(node)
          .lock('a')
          .hold(() => NEVER),
      true,
    ],
    ['a command that throws', (node) => node.propose({ type: 'broken' }), false],
    [
      'a query that throws',
      (node) => node.query({ type: 'broken' }, { consistency: 'stale' }),
      false,
    ],
  ])('for %s', (_, call, isStopped) => {
    const times = failuresOf(call, isStopped)
    expect(times.filter((time) => time === times[0])).toHaveLength(100)
    expect(times.length).toBeGreaterThan(100)
  })
})

describe('retry() without a delay lets time pass on a closed client', () => {
  it.each<
    [
      string,
      (
        client: ReturnType<TestCluster['client']>,
        scheduler: VirtualTimeScheduler,
      ) => Observable<unknown>,
    ]
  >([
    ['for a command', (client) => client.propose(1)],
    ['for a query', (client) => client.query('count')],
    [
      'for a lock',
      (client, scheduler) =>
        coordinate(client, { scheduler })
          .lock('a')
          .hold(() => NEVER),
    ],
  ])('%s', async (_, call) => {
    const scheduler = new VirtualTimeScheduler()
    const client = (await TestCluster.open()).client({ scheduler })
    client.close()
    const times: number[] = []
    call(client, scheduler)
      .pipe(tap({ error: () => times.push(scheduler.now()) }), retry(150))
      .subscribe({ error: () => undefined })
    scheduler.flush()
    expect(times.filter((time) => time === 0)).toHaveLength(100)
    expect(times).toHaveLength(151)
  })
})
