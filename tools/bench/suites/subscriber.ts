import { fileURLToPath } from 'node:url'
import { bundle } from '../../rig/bundle.ts'
import { released } from '../../rig/released.ts'
import { launch, type Environment } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

const SCRIPT = new URL('../subjects/subscriber.ts', import.meta.url)

/** The speed of a shared host changes within a second, by more than a subscriber costs. */
const TURN_MS = 100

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

/** Each run has new processes, because two equal ones differ by a few percent. */
async function measure(
  scripts: Record<Side, string>,
  { outstanding: loads, seconds, warmup }: Effort,
  environment: Environment,
): Promise<Costs> {
  const config = { id: 'a', members: [], joins: false, directory: environment.directory, mode: '' }
  const open = (name: Side) =>
    launch({ name, script: scripts[name], mode: '' }, config, environment)
  const servers = { old: open('old'), new: open('new') }
  const costAt = async (load: number, ms: number): Promise<Costs[number]> => {
    const rounds = Math.ceil(ms / (2 * TURN_MS))
    const cost = { old: 0, new: 0 }
    for (let round = 0; round < rounds; round++)
      for (const side of TURNS)
        cost[side] +=
          Number(await servers[side].call('act', 'cost', [load, TURN_MS])) / (2 * rounds)
    return cost
  }
  try {
    for (const server of Object.values(servers)) await server.call('start')
    const costs: Costs = []
    for (const load of loads) {
      await costAt(load, warmup * 1000)
      costs.push(await costAt(load, seconds * 1000))
    }
    return costs
  } finally {
    for (const server of Object.values(servers)) await server.stop()
  }
}
