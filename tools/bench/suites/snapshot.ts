import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytesIn } from '../harness/disk.ts'
import { start, type AddedServer, type Cluster, type Outcome } from '../harness/cluster.ts'
import type { Environment, Subject } from '../harness/server.ts'
import { STATE_BYTES } from '../subjects/largeState/rows.ts'
import { summarizeRuns, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'
import { header, rows } from '../report/table.ts'

/** An open loop: a stall shows in the latency of each command that it delays. */
const LOAD = { perSecond: 5_000 }

/** Target of the p99, as a multiple of that without snapshots. */
const MAX_RATIO = 3

/**
 * With many small objects the garbage collector runs every second or two, with or without snapshots. With a
 * few large buffers it has nothing to do.
 */
const STATES = ['rows', 'buffers'] as const

interface Runs {
  readonly without: Outcome[]
  readonly manual: Outcome[]
  readonly automatic: Outcome[]
  readonly install: Outcome[]
}

export const snapshot: Suite = {
  name: 'snapshot',
  about: `${LOAD.perSecond} commands/s at an even rate, while servers write and install snapshots of ${Math.round(STATE_BYTES / 1e6)} MB`,
  notQuick: true,
  run: async (effort, environment, print) => {
    const all: Result[] = []
    print(header())
    for (const state of STATES) {
      const found = report(state, await measure(state, effort, environment))
      print(rows(found))
      all.push(...found)
    }
    return all
  },
}

/** Long enough for two snapshots of each server, and for several full garbage collections. */
const LONG_MS = 10_000

async function measure(state: string, effort: Effort, environment: Environment): Promise<Runs> {
  const runs: Runs = { without: [], manual: [], automatic: [], install: [] }
  for (let run = 0; run < effort.runs; run++) {
    await underLoad(`${state} manual`, effort, environment, (cluster) =>
      measureManual(cluster, runs),
    )
    await underLoad(`${state} automatic`, effort, environment, async (cluster) => {
      runs.automatic.push(await cluster.measureDuring(() => sleep(LONG_MS)))
    })
  }
  return runs
}

/** Runs `work` on a warm cluster with a large state, under load. */
async function underLoad(
  mode: string,
  { warmup }: Effort,
  environment: Environment,
  work: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const subject: Subject = { name: 'large', script: 'largeState.ts', mode }
  const cluster = await start(subject, environment)
  try {
    await cluster.runOnLeader('fill')
    await cluster.startLoad(LOAD)
    await sleep(warmup * 1000)
    await work(cluster)
    await cluster.stopLoad()
  } finally {
    await cluster.stop()
  }
}

async function measureManual(cluster: Cluster, runs: Runs): Promise<void> {
  // As long as the other runs: in a shorter one the garbage collector may not run.
  runs.without.push(await cluster.measureDuring(() => sleep(LONG_MS)))
  runs.manual.push(await cluster.measureDuring(() => cluster.runOnAll('snapshot')))
  const added = await cluster.add('d')
  try {
    runs.install.push(await cluster.measureDuring(() => addMember(cluster, added)))
    await cluster.runOnLeader('change', { remove: ['d'] })
  } finally {
    await added.stop()
  }
}

/** Adds the new server as a member, and waits until it has restored the snapshot. */
async function addMember(cluster: Cluster, added: AddedServer): Promise<void> {
  const restored = added.ask('restored')
  await cluster.runOnLeader('change', { voters: ['d'], addresses: { d: added.address } })
  await restored
  const bytes = bytesIn(join(cluster.directory, 'd'))
  if (bytes < STATE_BYTES)
    throw new Error(
      `the new server has only ${bytes} bytes on disk: it did not restore the snapshot`,
    )
}

function report(state: string, { without, manual, automatic, install }: Runs): Result[] {
  const targets = { p99: MAX_RATIO }
  const baseline = { name: `${state}: without`, runs: without }
  const beside = (name: string, runs: Outcome[]): Result[] =>
    summarizeRuns('snapshot', { name: `${state}: ${name}`, runs, targets }, baseline)
  return [
    ...summarizeRuns('snapshot', baseline),
    ...beside('by hand', manual),
    ...beside('automatic', automatic),
    ...beside('install', install),
  ]
}
