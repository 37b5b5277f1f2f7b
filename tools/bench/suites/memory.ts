import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../rig/ports.ts'
import { bytesIn } from '../harness/disk.ts'
import { audit, isClean, startReplicas } from '../longRun/cluster.ts'
import { Ledger } from '../longRun/ledger.ts'
import { runPages } from '../longRun/pages.ts'
import type { Replica } from '../longRun/replica.ts'
import { WRITES_PER_PAGE } from '../longRun/workload.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim } from '../report/report.ts'
import type { Suite } from '../suite.ts'

/** The pages of 42 minutes of the long run, after which sessions and done jobs have reached their bounds. */
const PAGES = 10_000
const QUICK_PAGES = 500
const PACE = 20

export const memory: Suite = {
  name: 'memory',
  about:
    'memory, disk and processor time of three replicas, idle and after 10,000 fast pages of the long run',
  onlyNamed: true,
  run: async ({ isQuick }, { directory }, print) => {
    const data = mkdtempSync(join(directory, 'memory-'))
    const [ledger, ports, pages] = [new Ledger(), await freePorts(3), isQuick ? QUICK_PAGES : PAGES]
    const replicas = await startReplicas(data, ports, ledger)
    try {
      await replicas[0]!.ask('schedule')
      const from = Date.now()
      const idle = await Promise.all(replicas.map(sample))
      await runPages(ports, PACE, ledger, (begun) => begun >= pages)
      if (!isClean(await audit(replicas, ledger, from))) throw new Error('the run has violations')
      const each = replicas.map((replica, i) => resultsOf(replica, idle[i]!, pages))
      const found = (await Promise.all(each)).flat()
      print(formatResults(found))
      return found
    } finally {
      await Promise.all(replicas.map((replica) => replica.kill()))
      rmSync(data, { recursive: true })
    }
  },
}

type Sample = Awaited<ReturnType<typeof sample>>

const sample = async (replica: Replica) => ({
  ...(await replica.ask('sample')),
  disk: bytesIn(replica.place.directory) / 2 ** 20,
})

async function resultsOf(replica: Replica, idle: Sample, pages: number) {
  const name = `${await replica.ask('role')} ${replica.name}`
  const result = (metric: string, unit: string, value: number, aim?: Aim) =>
    summarize({ suite: 'memory', case: name, metric, unit, values: [value], aim })
  const loaded = await sample(replica)
  const seconds = loaded['cpu s'] - idle['cpu s']
  return [
    result('idle disk', 'MiB', idle.disk, { atMost: 4 }),
    result('idle process', 'MB', idle.process),
    result('peak', 'MB', loaded.peak),
    result('live', 'MB', await replica.ask('liveMemory'), { atMost: 40 }),
    result('cpu per write', 'µs', (1e6 * seconds) / (pages * WRITES_PER_PAGE)),
  ]
}
