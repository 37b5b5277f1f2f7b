import { setTimeout as sleep } from 'node:timers/promises'
import { start, type Cluster, type Outcome } from '../harness/cluster.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const SUBJECTS = [
  { name: 'idle', script: 'engine.ts', mode: 'default' },
  { name: 'bare', script: 'bareHeartbeats.ts', mode: '' },
]

const SECONDS = 10
const QUICK_SECONDS = 3

export const idle: Suite = {
  name: 'idle',
  about:
    'CPU time of three servers without clients, compared with bare Node.js that sends as often',
  run: async ({ isQuick, runs, warmup }, environment, print) => {
    const clusters: Cluster[] = []
    try {
      for (const subject of SUBJECTS) clusters.push(await start(subject, environment))
      // Let the work of the start end first, mostly the JIT compiler's.
      await sleep(warmup * 1000)
      const wait = () => sleep((isQuick ? QUICK_SECONDS : SECONDS) * 1000)
      const all: Outcome[][] = []
      for (let run = 0; run < runs; run++)
        all.push(await Promise.all(clusters.map((cluster) => cluster.measureDuring(wait))))
      const found = ['leader', 'follower 1', 'follower 2'].map((name, i) => {
        const cpuOf = (subject: number) => all.map((run) => 100 * run[subject]!.processes[i]!.cpu)
        return summarize({
          suite: 'idle',
          case: name,
          metric: 'cpu',
          unit: '% of a core',
          values: cpuOf(0),
          baseline: { name: 'bare Node.js', values: cpuOf(1) },
        })
      })
      print(formatResults(found))
      return found
    } finally {
      for (const cluster of clusters) await cluster.stop()
    }
  },
}
