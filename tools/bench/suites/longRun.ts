import { randomUUID } from 'node:crypto'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { Nginx } from '../../rig/nginx.ts'
import { freePorts } from '../../rig/ports.ts'
import { bytesIn } from '../harness/disk.ts'
import { Ledger } from '../longRun/ledger.ts'
import { runPages } from '../longRun/pages.ts'
import { Replica, TIMEOUT_MS } from '../longRun/replica.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const MINUTES_PER_RESTART = 3
const PEAK_MB = 160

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
        runPages(`ws://${addressOf(nginx.port)}/clients`, pace, ledger, end.signal),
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

const addressOf = (port: number): string => `127.0.0.1:${port}`

async function startReplicas(data: string, ports: readonly number[], ledger: Ledger) {
  const peers = (await freePorts(ports.length)).map(addressOf)
  const shared = { discover: peers.join(), secret: randomUUID() }
  return ['a', 'b', 'c'].map((name, i) => {
    const place = { ...shared, directory: join(data, name), listen: peers[i]!, port: ports[i]! }
    return new Replica(name, place, (effect) => ledger.onEffect(effect))
  })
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

/** Waits for as long as the handlers make progress, and returns the violations that remain. */
async function audit(replicas: readonly Replica[], ledger: Ledger, from: number) {
  const to = Date.now()
  let latest = { violations: {}, since: to }
  for (;;) {
    const states = await Promise.all(replicas.map((replica) => replica.ask('rows')))
    const violations = ledger.violations(states, from, to)
    if (!isDeepStrictEqual(violations, latest.violations))
      latest = { violations, since: Date.now() }
    if (isClean(violations) || Date.now() > latest.since + TIMEOUT_MS) return violations
    await sleep(1_000)
  }
}

const isClean = (violations: Record<string, number>): boolean =>
  Object.values(violations).every((count) => count === 0)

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
