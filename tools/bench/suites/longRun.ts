import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Nginx } from '../../rig/nginx.ts'
import { freePorts } from '../../rig/ports.ts'
import { bytesIn } from '../harness/disk.ts'
import { addressOf, audit, isClean, startReplicas } from '../longRun/cluster.ts'
import { Ledger } from '../longRun/ledger.ts'
import { runPages } from '../longRun/pages.ts'
import type { Replica } from '../longRun/replica.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const MINUTES_PER_RESTART = 3
const PEAK_MB = 210

type Print = (text: string) => void

export const longRun: Suite = {
  name: 'long-run',
  about:
    'memory of three replicas behind nginx, in MB, with pages, jobs, schedules and a consumer; accounts for every write',
  onlyNamed: true,
  run: async ({ minutes, pace }, { directory, profiles }, print) => {
    const data = mkdtempSync(join(directory, 'long-run-'))
    const ledger = new Ledger()
    const ports = await freePorts(3)
    const nginx = await Nginx.start({ upstreams: ports.map(addressOf) })
    const replicas = await startReplicas(data, ports, ledger)
    const steady = replicas.slice(0, -1)
    try {
      await replicas[0]!.ask('schedule')
      const from = Date.now()
      const end = new AbortController()
      await Promise.all([
        runPages([nginx.port], pace, ledger, () => end.signal.aborted),
        sampleAndRestart(replicas, minutes, ledger, print).finally(() => end.abort()),
      ])
      const violations = await audit(replicas, ledger, from)
      const found = [
        ...resultsOf('counted', ledger.counts()),
        ...resultsOf('violations', violations, { atMost: 0 }),
        ...(await Promise.all(steady.map(peakOf))),
      ]
      print(formatResults(found))
      if (profiles !== undefined) await saveHeaps(steady, profiles)
      if (!isClean(violations)) throw new Error(`the run has violations: its data stays in ${data}`)
      await Promise.all(replicas.map((replica) => replica.kill()))
      rmSync(data, { recursive: true })
      return found
    } finally {
      await Promise.all([nginx.stop(), ...replicas.map((replica) => replica.kill())])
    }
  },
}

/** Prints a line for each replica and minute. The last replica crashes and shuts down in turns. */
async function sampleAndRestart(
  replicas: readonly Replica[],
  minutes: number,
  ledger: Ledger,
  print: Print,
): Promise<void> {
  const startedAt = performance.now()
  for (let minute = 0; minute <= minutes; minute++) {
    await sleep(Math.max(0, startedAt + minute * 60_000 - performance.now()))
    for (const replica of replicas) {
      const sample = await replica.ask('sample')
      const disk = bytesIn(replica.place.directory) / 1e6
      const row = { minute, replica: replica.name, ...ledger.progress(), ...sample, disk }
      if (minute === 0 && replica === replicas[0]) print(lineOf(Object.keys(row)))
      print(lineOf(Object.values(row)))
    }
    if (minute % MINUTES_PER_RESTART === 1)
      await replicas.at(-1)!.restart(minute % 2 === 1 ? 'SIGKILL' : 'SIGTERM')
  }
}

const lineOf = (cells: readonly (string | number)[]): string =>
  cells.map((it) => (typeof it === 'number' ? it.toFixed() : it).padStart(9)).join(' ')

const resultsOf = (name: string, counts: Record<string, number>, aim?: Aim): Result[] =>
  Object.entries(counts).map(([metric, count]) =>
    summarize({ suite: 'long-run', case: name, metric, unit: '', values: [count], aim }),
  )

async function peakOf(replica: Replica): Promise<Result> {
  const { peak } = await replica.ask('sample')
  const named = { suite: 'long-run', case: `replica ${replica.name}`, metric: 'peak', unit: 'MB' }
  return summarize({ ...named, values: [peak], aim: { atMost: PEAK_MB } })
}

async function saveHeaps(replicas: readonly Replica[], directory: string): Promise<void> {
  for (const replica of replicas) {
    const file = await replica.ask('heapSnapshot')
    cpSync(file, join(directory, basename(file)))
  }
}
