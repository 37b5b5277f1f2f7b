import { spread } from '../harness/statistics.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { VirtualCluster } from '../virtual/cluster.ts'

const ELECTIONS = 500
const QUICK_ELECTIONS = 50

/** Latency between two servers, in ms. */
const LATENCY_MS = 0.5

/** Time between an election and the next crash, in virtual ms. */
const UPTIME_MS = 500

export const election: Suite = {
  name: 'election',
  about:
    'time until three servers have a leader, in virtual time, with default timeouts and a latency of 0.5 ms',
  run: ({ isQuick }, _environment, print) => {
    const seeds = Array.from({ length: isQuick ? QUICK_ELECTIONS : ELECTIONS }, (_, seed) => seed)
    const all = seeds.map((seed) => {
      const cluster = new VirtualCluster(LATENCY_MS, seed)
      const first = cluster.elect()
      cluster.clock.runUntil(cluster.clock.now() + UPTIME_MS)
      const next = cluster.crashLeader()
      cluster.stop()
      return { first, next }
    })
    const named = { suite: 'election', unit: 'virtual ms' }
    const one = (name: string, values: number[]) => [
      summarize({ ...named, case: name, metric: 'leader', values }),
      summarize({ ...named, case: name, metric: 'p99', values: [p99(values)] }),
    ]
    const found = [
      ...one(
        'from the start',
        all.map(({ first }) => first),
      ),
      ...one(
        "from the leader's end",
        all.map(({ next }) => next),
      ),
    ]
    print(formatResults(found))
    return Promise.resolve(found)
  },
}

function p99(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  return sorted[Math.floor(0.99 * (sorted.length - 1))] ?? spread(values).max
}
