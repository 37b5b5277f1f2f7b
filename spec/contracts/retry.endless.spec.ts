import { retry, tap, type Observable } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { defineMachine, type NodeOf } from 'rxraft'
import { cluster } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'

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
