import { interval } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { latency } from '../../../adapters/transport/memory.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

const machine = { initial: 0, apply: (n: number, by: number) => [n + by, n + by] as const }

it.each([
  [{}, 10],
  [{ catchUpRounds: 2 }, 2],
  [{ catchUpRounds: 15 }, 15],
])('with %j, a busy leader gives a distant server %i rounds to catch up', (options, rounds) => {
  const clock = new VirtualClock()
  // A round trip takes longer than the shortest election timeout, which gets no grace if it is set.
  const cluster = new VirtualCluster<number, number, number>(
    { link: () => latency(100, clock) },
    clock,
  )
  onTestFinished(cluster.stop)
  const a = cluster.restart('a', { machine, electionTimeout: [150, 300], ...options })
  cluster.restart('b', { machine, members: [] })
  cluster.pass(500)
  const ignored = { applied: () => undefined, failed: () => undefined }
  interval(20, clock).subscribe(() => a.submit(1, ignored))
  let lastRound = 0
  a.tools.steps$.subscribe(({ state: { role } }) => {
    if (role.type === 'leader') lastRound = role.pendingChange?.round.number ?? lastRound
  })
  let refusal: unknown
  a.change({ voters: ['b'] }).subscribe({ error: (error: unknown) => (refusal = error) })
  cluster.pass(5_000)
  expect([refusal, lastRound]).toMatchObject([{ reason: 'slow' }, rounds])
})
