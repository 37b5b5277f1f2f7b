import { setTimeout as sleep } from 'node:timers/promises'
import { start, type Cluster } from '../harness/cluster.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

/** Short turns in the same processes: two clusters differ by more than the metrics cost. */
const TURN_MS = 100

/** In this order, a drift of the machine's speed affects both alike. */
const TURNS = ['off', 'on', 'on', 'off'] as const

export const metrics: Suite = {
  name: 'metrics',
  about: 'cost of a subscriber to metrics(node) at every server',
  notQuick: true,
  run: async (effort, environment, print) => {
    const cluster = await start({ name: 'metrics', script: 'metrics.ts', mode: '' }, environment)
    try {
      const found: Result[] = []
      for (const load of effort.outstanding) {
        const cost = await costAt(cluster, load, effort)
        print(formatResults(cost))
        found.push(...cost)
      }
      return found
    } finally {
      await cluster.stop()
    }
  },
}

async function costAt(cluster: Cluster, outstanding: number, effort: Effort): Promise<Result[]> {
  const losses: number[] = []
  const shares: number[] = []
  await cluster.startLoad({ outstanding })
  await lostThroughput(cluster, effort.warmup)
  for (let run = 0; run < effort.runs; run++)
    losses.push(await lostThroughput(cluster, effort.seconds))
  for (let run = 0; run < effort.runs; run++) shares.push(await timeInMetrics(cluster))
  await cluster.stopLoad()
  const named = { suite: 'metrics', case: `metrics ${outstanding}`, unit: '%', aim: { atMost: 1 } }
  return [
    summarize({ ...named, metric: 'lost throughput', values: losses }),
    summarize({ ...named, metric: "leader's time", values: shares }),
  ]
}

/** In percent. Measures for `seconds` with metrics, and as long without. */
async function lostThroughput(cluster: Cluster, seconds: number): Promise<number> {
  const rates = { on: 0, off: 0 }
  for (let ms = 0; ms < seconds * 1000; ms += 2 * TURN_MS) {
    for (const mode of TURNS) {
      await cluster.runOnAll('metrics', mode)
      rates[mode] += (await cluster.measureDuring(() => sleep(TURN_MS))).rate
    }
  }
  return 100 * (1 - rates.on / rates.off)
}

/** Percent of one second that the leader spends on counting. It varies less than the throughput. */
async function timeInMetrics(cluster: Cluster): Promise<number> {
  await cluster.runOnAll('metrics', 'timed')
  await sleep(1000)
  return 100 * Number(await cluster.runOnLeader('share'))
}
