import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../rig/ports.ts'
import { actAll, fill, launchScript, startAll, underLoad, using } from '../harness/applications.ts'
import type { Environment, Server } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

const CALLERS = 255
const LOADED_ROWS = 100_000
/** A key and its value have about 80 bytes, so these tables have 50 and 500 MB. */
const LARGE_ROWS = [625_000, 6_250_000]

/** In this order, a drift of the machine's speed affects both alike. */
const TURNS = ['off', 'on', 'on', 'off'] as const

export const archive: Suite = {
  name: 'archive',
  about: 'cost of an archive in a folder: writes, memory during a backup, and the rate of a replay',
  onlyNamed: true,
  run: async (effort, environment, print) => {
    const found = await withCluster(LOADED_ROWS, environment, (it) => rates(it, effort))
    print(formatResults(found))
    for (const rows of effort.rows === undefined ? LARGE_ROWS : [effort.rows]) {
      const result = await withCluster(rows, environment, (it) => memory(it, rows, effort))
      print(formatResults([result]))
      found.push(result)
    }
    return found
  },
}

interface Cluster {
  readonly servers: readonly Server[]
  readonly newTarget: () => string
}

async function withCluster<T>(
  rows: number,
  environment: Environment,
  work: (cluster: Cluster) => Promise<T>,
) {
  const directory = mkdtempSync(join(environment.directory, 'archive-'))
  const place = { ...environment, directory }
  const launched = launchScript(
    'rxraft',
    'application/archiving.ts',
    await freePorts(3),
    { rows },
    place,
  )
  return using(launched, async (servers) => {
    await fill(servers[await startAll(servers)]!, rows)
    await actAll(servers, 'read', 0)
    return work({ servers, newTarget: () => mkdtempSync(join(directory, 'target-')) })
  }).finally(() => rmSync(directory, { recursive: true, force: true }))
}

async function rates({ servers, newTarget }: Cluster, { runs, seconds, warmup }: Effort) {
  const load = (time: number) => underLoad(servers, CALLERS, () => sleep(1_000 * time))
  const values = { on: [] as number[], off: [] as number[], replayed: [] as number[] }
  await load(warmup)
  for (let run = 0; run < runs; run++) {
    const mean = { on: 0, off: 0 }
    let target = ''
    for (const turn of TURNS) {
      if (turn === 'on') await actAll(servers, 'beginArchive', (target = newTarget()))
      mean[turn] += (await load(seconds)) / 2
      await actAll(servers, 'endArchive')
    }
    values.on.push(mean.on)
    values.off.push(mean.off)
    values.replayed.push(Number(await servers[0]!.call('act', 'replayRate', target)))
  }
  const named = { suite: 'archive', case: `${CALLERS} callers`, unit: 'writes/s' }
  const baseline = { name: 'no archive', values: values.off }
  return [
    summarize({
      ...named,
      metric: 'with an archive',
      values: values.on,
      baseline,
      aim: { atLeast: 0.95 },
    }),
    summarize({
      ...named,
      metric: 'replayed',
      values: values.replayed,
      baseline,
      aim: { atLeast: 1 },
    }),
  ]
}

async function memory(
  { servers, newTarget }: Cluster,
  rows: number,
  { runs }: Effort,
): Promise<Result> {
  const values: number[] = []
  for (let run = 0; run < runs; run++) {
    values.push(Math.max(...(await actAll<number>(servers, 'growthOfArchive', newTarget()))) / 1e6)
    await actAll(servers, 'endArchive')
  }
  const named = { suite: 'archive', case: `${rows.toLocaleString('en')} rows`, unit: 'MB' }
  return summarize({ ...named, metric: 'more memory during a backup', values, aim: { atMost: 48 } })
}
