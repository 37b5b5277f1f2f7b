import { setTimeout as sleep } from 'node:timers/promises'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { bundle } from '../../rig/bundle.ts'
import { drivers } from '../../rig/sqliteDrivers.ts'
import { start, type Cluster, type Outcome } from '../harness/cluster.ts'
import type { Environment } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, summarizeRuns, type Quantity, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

/** An open loop: a stall shows in the latency of each command that it delays. */
const LOAD = { perSecond: 2_000 }

const SUBJECT = new URL('../subjects/database.ts', import.meta.url)

export const machine: Suite = {
  name: 'machine',
  about:
    'inserts of 100 bytes into SQLite, compared with a reducer that only counts them; restart, memory and copy of a large database',
  onlyNamed: true,
  run: async (effort, environment, print) => {
    print(`driver of the worker thread and the large databases: ${loadDriver().name}`)
    const all = await measureInserts(effort, environment)
    print(formatResults(all))
    let smallest: Quantity['baseline']
    for (const megabytes of effort.megabytes) {
      const runs: LargeRun[] = []
      for (let run = 0; run < effort.runs; run++)
        runs.push(await measureLarge(megabytes, effort, environment))
      const found = reportLarge(`${megabytes} MB`, runs, smallest)
      smallest ??= { name: `${megabytes} MB`, values: runs.map((run) => run.rss) }
      print(formatResults(found))
      all.push(...found)
    }
    return all
  },
}

async function withLargeCluster<T>(
  environment: Environment,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  // A restart must not measure the loading of many modules.
  const script = await bundle(SUBJECT, environment.directory)
  const cluster = await start({ name: 'large', script, mode: 'large' }, environment)
  return work(cluster).finally(() => cluster.stop())
}

/** Keeps all clusters running, so that each run compares compiled code within the same seconds. */
async function measureInTurns(effort: Effort, environment: Environment) {
  const clusters = new Map<string, Cluster>()
  const measured: { mode: string; outstanding: number; outcome: Outcome }[] = []
  try {
    for (const mode of ['reducer', ...drivers, 'worker']) {
      const cluster = await start(
        { name: mode.replace(':', '-'), script: 'database.ts', mode },
        environment,
      )
      clusters.set(mode, cluster)
      await cluster.measure({ outstanding: 16 }, effort.warmup)
    }
    for (const outstanding of effort.outstanding) {
      for (let run = 0; run < effort.runs; run++) {
        for (const [mode, cluster] of clusters) {
          const outcome = await cluster.measure({ outstanding }, effort.seconds)
          measured.push({ mode, outstanding, outcome })
        }
      }
    }
    return measured
  } finally {
    for (const cluster of clusters.values()) await cluster.stop()
  }
}

async function measureInserts(effort: Effort, environment: Environment): Promise<Result[]> {
  const measured = await measureInTurns(effort, environment)
  const results = effort.outstanding.flatMap((outstanding) => {
    const caseOf = (mode: string) => ({
      name: `${mode}, ${outstanding} outstanding`,
      runs: measured
        .filter((run) => run.mode === mode && run.outstanding === outstanding)
        .map((run) => run.outcome),
    })
    const baseline = { ...caseOf('reducer'), name: 'reducer' }
    return [
      ...summarizeRuns('machine', caseOf('reducer')),
      ...drivers.flatMap((driver) => summarizeRuns('machine', caseOf(driver), baseline)),
      ...summarizeRuns('machine', caseOf('worker'), baseline),
    ]
  })
  return ['throughput', 'cpu'].flatMap((metric) =>
    results.filter((result) => result.metric === metric),
  )
}

/** Memory in MB, latencies in ms, other times in seconds. */
type LargeRun = Record<'rss' | 'p99' | 'copyP99' | 'copy' | 'answer' | 'processAnswer', number>

const measureLarge = (
  megabytes: number,
  effort: Effort,
  environment: Environment,
): Promise<LargeRun> =>
  withLargeCluster(environment, async (cluster) => {
    for (let i = 0; i < megabytes; i++) await cluster.runOnLeader('addMegabyte')
    await cluster.runOnAll('answer')
    const added = await cluster.add('d')
    try {
      await cluster.startLoad(LOAD)
      await sleep(effort.warmup * 1000)
      const without = await cluster.measureDuring(() => sleep(effort.seconds * 1000))
      await cluster.runOnLeader('snapshot')
      const began = performance.now()
      const during = await cluster.measureDuring(async () => {
        await cluster.runOnLeader('change', { learners: ['d'], addresses: { d: added.address } })
        while ((await added.ask('restores')) === 0) await sleep(50)
      })
      const copy = (performance.now() - began) / 1000
      await cluster.runOnLeader('change', { remove: ['d'] })
      const rss = (await cluster.memory())[0]!.rss / 1e6
      // The new server is still deleting its copy, on the disk that all servers share.
      await added.stop()
      const killed = performance.now()
      const follower = await cluster.restartFollower()
      const answer = (await follower.call('act', 'answer')) as number
      const processAnswer = (performance.now() - killed) / 1000
      return { rss, p99: without.p99, copyP99: during.p99, copy, answer, processAnswer }
    } finally {
      await added.stop()
    }
  })

function reportLarge(
  name: string,
  runs: readonly LargeRun[],
  smallest: Quantity['baseline'],
): Result[] {
  const of = (key: keyof LargeRun): number[] => runs.map((run) => run[key])
  const quantities: Omit<Quantity, 'suite' | 'case'>[] = [
    { metric: 'start to answer', unit: 's', values: of('answer'), aim: { atMost: 1 } },
    // Includes the start of Node.js.
    { metric: 'kill to answer', unit: 's', values: of('processAnswer'), aim: { atMost: 1 } },
    {
      metric: 'rss leader',
      unit: 'MB',
      values: of('rss'),
      baseline: smallest,
      aim: smallest && { atMost: 1.25 },
    },
    { metric: 'copy', unit: 's', values: of('copy') },
    {
      metric: 'p99 in copy',
      unit: 'ms',
      values: of('copyP99'),
      baseline: { name: 'without', values: of('p99') },
      aim: { atMost: 3 },
    },
  ]
  return quantities.map((quantity) => summarize({ suite: 'machine', case: name, ...quantity }))
}
