import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'rxraft/client'
import type { DriverName } from 'rxraft/machine/sqlite'
import { lastValueFrom } from 'rxjs'
import { bundle } from '../../rig/bundle.ts'
import { Caller } from '../../rig/calls.ts'
import { startNode, WITH_CHANNEL } from '../../rig/child.ts'
import { startCluster } from '../../rig/jobs/cluster.ts'
import { CLUSTER } from '../../rig/jobs/node.ts'
import { drivers } from '../../rig/sqliteDrivers.ts'
import { installLibraries } from '../harness/libraries.ts'
import { LIBRARIES, startRedis, type Database } from '../jobs/databases.ts'
import type { Target } from '../jobs/queues.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Quantity, type Result } from '../report/report.ts'
import type { Application, Delays } from '../schedules/application.ts'
import type { Effort, Suite } from '../suite.ts'

/** The schedules are stored in portions of this size, and the first is due together. */
const PORTION = 10_000
const MAX_READY_MS = 2000
const IDLE_SECONDS = 5
const SETTLE_MS = 1000

type Measured = Omit<Quantity, 'suite' | 'case'>

interface Setup extends Effort {
  readonly directory: string
  readonly libraries: string
  readonly nodeArgs: readonly string[]
}

export const schedules: Suite = {
  name: 'schedules',
  about:
    "stored schedules on three servers, 10,000 of them due together, compared with BullMQ's job schedulers",
  onlyNamed: true,
  run: async (effort, { directory: parent, profiles }, print) => {
    const directory = mkdtempSync(join(parent, 'schedules-'))
    const nodeArgs = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profiles}`]
    const setup = { ...effort, directory, nodeArgs, libraries: join(parent, 'queue-libraries') }
    const report = (name: string, measured: readonly Measured[]): Result[] => {
      const results = measured.map((it) => summarize({ suite: 'schedules', case: name, ...it }))
      print(formatResults(results))
      return results
    }
    try {
      const rival = await measureBullMq(setup, print)
      const results = report('BullMQ', rival)
      for (const driver of [undefined, ...drivers]) {
        const ours = (await measureRxraft(setup, driver)).map((it) => withAim(it, rival))
        results.push(...report(driver ? `rxraft on ${driver}` : 'rxraft in memory', ours))
      }
      return results
    } finally {
      rmSync(directory, { recursive: true })
    }
  },
}

/** At `ready`, BullMQ has not yet planned the next firings. So only `set` and `done` compare equal work. */
function withAim(ours: Measured, rival: readonly Measured[]): Measured {
  if (ours.metric === 'ready') return { ...ours, aim: { atMost: MAX_READY_MS } }
  const values = rival.find(({ metric }) => metric === ours.metric)?.values
  if (values === undefined) return ours
  const aim = ours.metric === 'set' ? { atLeast: 1 } : { atMost: 1 }
  return { ...ours, baseline: { name: 'BullMQ', values }, aim }
}

async function measureBullMq(setup: Setup, print: (text: string) => void): Promise<Measured[]> {
  let redis: Database
  try {
    installLibraries(setup.libraries, LIBRARIES)
    redis = await startRedis(setup.directory)
  } catch (error) {
    print(`BullMQ is left out: ${(error as Error).message}`)
    return []
  }
  print(`${LIBRARIES[0]!} on ${redis.version}`)
  return measure('BullMQ', redis.address, setup).finally(() => redis.stop())
}

async function measureRxraft(setup: Setup, driver: DriverName | undefined): Promise<Measured[]> {
  const home = mkdtempSync(join(setup.directory, 'servers-'))
  const cluster = await startCluster(home, { nodeArgs: setup.nodeArgs, driver })
  const client = connect({ cluster: CLUSTER, servers: cluster.address.split(',') })
  // This command changes nothing, and its answer has the index and term of its entry.
  const mark = () =>
    lastValueFrom(client.propose(['coordination', { type: 'unschedule', name: '-' }]))
  const counts: Measured[] = []
  const count = (metric: string, unit: string, value: number) =>
    counts.push({ metric, unit, values: [value], aim: { atMost: 0 } })
  try {
    let last = await mark()
    const measured = await measure('rxraft', cluster.address, setup, async () => {
      await sleep(SETTLE_MS)
      const stored = await mark()
      count('while setting', 'elections', stored.term - last.term)
      await sleep(IDLE_SECONDS * 1000)
      last = await mark()
      // A database has a clock, so the mark comes with an entry for its time.
      const own = driver ? 2 : 1
      count(`idle for ${IDLE_SECONDS} s`, 'entries', last.index - stored.index - own)
    })
    count('while firing', 'elections', (await mark()).term - last.term)
    return [...measured, ...counts]
  } finally {
    client.close()
    await cluster.stop()
  }
}

/** Stores the schedules once, and fires a portion in each run. */
async function measure(
  name: Target['name'],
  address: string,
  { schedules: total, runs, directory, libraries, nodeArgs }: Setup,
  onStored?: () => Promise<void>,
): Promise<Measured[]> {
  const script = await bundle(new URL('../schedules/application.ts', import.meta.url), directory)
  const child = startNode(
    [...nodeArgs, script, JSON.stringify({ name, address, libraries })],
    WITH_CHANNEL,
  )
  const caller = new Caller<Application>(child.process)
  const portion = Math.min(total, PORTION)
  const portions = Math.round(total / portion)
  try {
    // The start of the process and its connection do not count.
    await caller.call('store', 0, 1)
    const began = performance.now()
    for (let i = 0; i < portions; i++) await caller.call('store', i * portion, portion)
    const portionMs = (performance.now() - began) / portions
    await onStored?.()
    const delays: Delays[] = []
    // Changing a schedule can take longer than creating it.
    const lead = 2 * (portionMs + SETTLE_MS)
    while (delays.length < runs) delays.push(await caller.call('fire', portion, lead))
    return [
      { metric: 'set', unit: 'schedules/s', values: [(1000 * portion) / portionMs] },
      { metric: 'ready', unit: 'ms', values: delays.map(({ ready }) => ready) },
      { metric: 'done', unit: 'ms', values: delays.map(({ done }) => done) },
    ]
  } finally {
    if (child.process.connected) child.process.disconnect()
    await child.exited
  }
}
