import { fileURLToPath } from 'node:url'
import { bundle } from '../../rig/bundle.ts'
import { released } from '../../rig/released.ts'
import { start, type Cluster } from '../harness/cluster.ts'
import type { Environment } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

const SCRIPT = new URL('../subjects/subscriber.ts', import.meta.url)

/** In this order, a drift of the machine's speed affects both alike. */
const TURNS = ['old', 'new', 'new', 'old'] as const

type Side = (typeof TURNS)[number]

/** Microseconds of processor time for a commit, in all servers together, at each load. */
type Costs = Record<Side, number>[]

export const subscriber: Suite = {
  name: 'subscriber',
  about: 'cost of a commit with a subscriber of commits$ at every server, beside release 0.4',
  notQuick: true,
  run: async (effort, environment, print) => {
    const scripts = {
      old: await released(fileURLToPath(SCRIPT), '0.4'),
      new: await bundle(SCRIPT, environment.directory),
    }
    const runs: Costs[] = []
    while (runs.length < effort.runs) runs.push(await measure(scripts, effort, environment))
    const found = effort.outstanding.map((outstanding, i): Result => {
      const valuesOf = (side: Side): number[] => runs.map((costs) => costs[i]![side])
      return summarize({
        ...{ suite: 'subscriber', case: `apply ${outstanding}`, metric: 'cpu', unit: 'µs/commit' },
        values: valuesOf('new'),
        baseline: { name: 'release 0.4', values: valuesOf('old') },
        aim: { atMost: 1.05 },
      })
    })
    print(formatResults(found))
    return found
  },
}

/** Each run has new processes, because two equal clusters differ by several percent. */
async function measure(
  scripts: Record<Side, string>,
  { outstanding: loads, seconds, warmup }: Effort,
  environment: Environment,
): Promise<Costs> {
  const clusters = new Map<Side, Cluster>()
  try {
    for (const side of ['old', 'new'] as const) {
      const cluster = await start({ name: side, script: scripts[side], mode: '' }, environment)
      clusters.set(side, cluster)
      await cluster.measure({ outstanding: 256 }, warmup)
    }
    const costs: Costs = []
    for (const outstanding of loads) {
      const cost = { old: 0, new: 0 }
      for (const side of TURNS)
        cost[side] += (await clusters.get(side)!.measure({ outstanding }, seconds / 2)).cpu / 2
      costs.push(cost)
    }
    return costs
  } finally {
    for (const cluster of clusters.values()) await cluster.stop()
  }
}
