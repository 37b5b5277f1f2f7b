import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundle } from '../../rig/bundle.ts'
import { freePorts } from '../../rig/ports.ts'
import { LAST_RELEASE, released } from '../../rig/released.ts'
import { actAll, startAll } from '../harness/applications.ts'
import { launch, type Environment, type Server } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const SCRIPT = new URL('../subjects/tableRestart.ts', import.meta.url)

/** In this order, a drift of the machine's speed affects both alike. */
const TURNS = ['old', 'new', 'new', 'old'] as const

type Side = (typeof TURNS)[number]

/** A call must answer within two minutes. */
const ROWS_PER_FILL = 100_000

/** The log after the snapshot has one command for this many rows. */
const ROWS_PER_CHANGE = 100

export const tableRestart: Suite = {
  name: 'table-restart',
  about: `time until a restarted server with a large table is ready, beside release ${LAST_RELEASE}`,
  onlyNamed: true,
  run: async (effort, environment, print) => {
    const scripts = {
      old: await released(fileURLToPath(SCRIPT)),
      new: await bundle(SCRIPT, environment.directory),
    }
    const { rows = 1_000_000 } = effort
    const found: Result[] = []
    for (const size of [1, 3]) {
      const seconds = await measure(scripts, { size, rows, runs: effort.runs }, environment)
      const result = summarize({
        suite: 'table-restart',
        case: `${rows.toLocaleString('en')} rows, 1 of ${size}`,
        ...{ metric: 'ready', unit: 's', values: seconds.new },
        baseline: { name: `release ${LAST_RELEASE}`, values: seconds.old },
        aim: { atMost: 1.2 },
      })
      print(formatResults([result]))
      found.push(result)
    }
    return found
  },
}

/** Returns the seconds of each run. Each side has a cluster and directories of its own. */
async function measure(
  scripts: Record<Side, string>,
  { size, rows, runs }: Record<'size' | 'rows' | 'runs', number>,
  environment: Environment,
): Promise<Record<Side, number[]>> {
  const root = mkdtempSync(join(environment.directory, 'table-restart-'))
  const open = async (name: Side): Promise<Server[]> => {
    const members = (await freePorts(size)).map((port, i) => ({ id: `s${i + 1}`, port }))
    const config = { members, joins: false, directory: join(root, name), mode: '' }
    const subject = { name, script: scripts[name], mode: '' }
    return members.map(({ id }) => launch(subject, { ...config, id }, environment))
  }
  const clusters = { old: await open('old'), new: await open('new') }
  try {
    for (const servers of Object.values(clusters)) await prepare(servers, rows)
    // The first restart can move the leadership, and fills the cache of the disk.
    for (const servers of Object.values(clusters)) await restartLast(servers, rows)
    const seconds: Record<Side, number[]> = { old: [], new: [] }
    for (let run = 0; run < runs; run++) {
      const mean = { old: 0, new: 0 }
      for (const side of TURNS) mean[side] += (await restartLast(clusters[side], rows)) / 2
      seconds.old.push(mean.old)
      seconds.new.push(mean.new)
    }
    return seconds
  } finally {
    for (const server of Object.values(clusters).flat()) await server.stop()
    rmSync(root, { recursive: true, force: true })
  }
}

/** Gives each server a snapshot of all rows, and a log after it. */
async function prepare(servers: readonly Server[], rows: number): Promise<void> {
  const leader = servers[await startAll(servers)]!
  for (let from = 0; from < rows; from += ROWS_PER_FILL)
    await leader.call('act', 'fill', [from, Math.min(rows, from + ROWS_PER_FILL)])
  // A read waits until its server has applied all rows.
  await actAll(servers, 'size')
  for (const server of servers) await server.call('act', 'snapshot')
  await leader.call('act', 'change', [Math.ceil(rows / ROWS_PER_CHANGE), rows])
}

/** Stops the last server in order, and returns the seconds that a new process needs from `raft()` to `ready()`. */
async function restartLast(servers: Server[], rows: number): Promise<number> {
  const last = servers.length - 1
  await servers[last]!.call('act', 'stop')
  const server = (servers[last] = await servers[last]!.relaunch())
  await server.call('start')
  const size = Number(await server.call('act', 'size'))
  if (size !== rows) throw new Error(`the restarted server has ${size} rows, expected ${rows}`)
  return Number(await server.call('act', 'seconds'))
}
