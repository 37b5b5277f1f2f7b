import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { actAll, fill, launchAll, startAll, underLoad } from '../harness/applications.ts'
import { freePorts } from '../../rig/ports.ts'
import type { Environment, Server } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim } from '../report/report.ts'
import type { LongestPause } from '../subjects/application/steps.ts'
import type { Suite } from '../suite.ts'

const CALLERS = 48

interface Figure {
  readonly metric: string
  readonly unit: string
  readonly value: number
  readonly aim?: Aim
}

export const table: Suite = {
  name: 'table',
  about: 'a large table: snapshot, install and verify under load, and a restart',
  onlyNamed: true,
  run: async ({ runs, rows = 1_000_000 }, environment, print) => {
    const all: Figure[][] = []
    for (let run = 0; run < runs; run++) all.push(await measure(rows, environment))
    const named = { suite: 'table', case: `${rows.toLocaleString('en')} rows` }
    const results = all[0]!.map((figure, i) =>
      summarize({ ...named, ...figure, values: all.map((figures) => figures[i]!.value) }),
    )
    print(formatResults(results))
    return results
  },
}

async function measure(rows: number, environment: Environment): Promise<Figure[]> {
  const directory = mkdtempSync(join(environment.directory, 'table-'))
  const place = { ...environment, directory }
  const servers = launchAll(await freePorts(3), { rows, isImpatient: true }, place)
  // The third server starts late, so that it needs a snapshot.
  const [early, late] = [servers.slice(0, 2), servers[2]!]
  try {
    await fill(early[await startAll(early)]!, rows)
    const figures = [
      ...(await task('snapshot', early, early, () => actAll(early, 'snapshot'))),
      ...(await task('install', early, servers, () => catchUp(late))),
      ...(await task('verify', early, servers, () => early[0]!.call('act', 'verify'))),
    ]
    // The restart then measures the rows, and no replay of the log.
    await late.call('act', 'snapshot')
    const restarted = (servers[2] = await late.relaunch())
    return [...figures, ...(await restart(restarted))]
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
    rmSync(directory, { recursive: true })
  }
}

async function catchUp(server: Server): Promise<void> {
  await server.call('start')
  await server.call('act', 'read', 0)
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now()
  await work()
  return (performance.now() - begun) / 1_000
}

/** Measures some work while callers on the servers `loaded` write. */
async function task(
  name: string,
  loaded: readonly Server[],
  watched: readonly Server[],
  work: () => Promise<unknown>,
): Promise<Figure[]> {
  const term = async () => Math.max(...(await actAll<number>(loaded, 'term')))
  const termBefore = await term()
  await actAll(loaded, 'longestPause')
  let seconds = 0
  const rate = await underLoad(loaded, CALLERS, async () => (seconds = await secondsOf(work)))
  const pauses = await actAll<LongestPause>(watched, 'longestPause')
  const longest = (kind: keyof LongestPause) => Math.max(...pauses.map((pause) => pause[kind]))
  const elections = (await term()) - termBefore
  return [
    { metric: name, unit: 's', value: seconds },
    { metric: `${name}: load`, unit: 'writes/s', value: rate },
    { metric: `${name}: elections`, unit: 'terms', value: elections, aim: { atMost: 0 } },
    { metric: `${name}: longest pause`, unit: 'ms', value: longest('whole') },
    {
      metric: `${name}: the same without garbage collection`,
      unit: 'ms',
      value: longest('withoutCollections'),
      aim: { atMost: 50 },
    },
  ]
}

async function restart(server: Server): Promise<Figure[]> {
  const seconds = await secondsOf(() => catchUp(server))
  const { heapUsed, rss } = await server.call('memory')
  const asMap = (await server.call('act', 'bytesAsMap')) as number
  return [
    { metric: 'from kill -9 to a read', unit: 's', value: seconds, aim: { atMost: 5 } },
    { metric: 'rss', unit: 'MB', value: rss / 1e6 },
    { metric: 'heap', unit: 'MB', value: heapUsed / 1e6 },
    { metric: 'heap', unit: 'times a Map', value: heapUsed / asMap, aim: { atMost: 2 } },
  ]
}
