import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import {
  actAll,
  fill,
  launchAll,
  nextSnapshots,
  startAll,
  underLoad,
  using,
} from '../harness/applications.ts'
import { freePorts } from '../../rig/ports.ts'
import type { Environment } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const ROWS = 100_000
const CALLERS = 255
const CONTAINER_BYTES = 256 * 2 ** 20
/** The heap that Node.js picks in such a container. */
const HEAP = ['--max-old-space-size=256', '--max-semi-space-size=1']
/** The peak comes when the garbage of one snapshot meets the next one. */
const SNAPSHOTS = 3

export const container: Suite = {
  name: 'container',
  about: 'peak memory under the largest load of `writes`, with the heap of a container of 256 MB',
  onlyNamed: true,
  run: async ({ runs }, environment, print) => {
    const values: number[] = []
    for (let run = 0; run < runs; run++) values.push((await peakBytes(environment)) / 1e6)
    const named = { suite: 'container', case: `${ROWS.toLocaleString('en')} rows` }
    const results = [
      summarize({ ...named, metric: 'peak rss', unit: 'MB', values, aim: { atMost: 200 } }),
    ]
    print(formatResults(results))
    return results
  },
}

/** Returns the most resident memory that any of three servers has had. */
async function peakBytes(environment: Environment): Promise<number> {
  const directory = mkdtempSync(join(environment.directory, 'container-'))
  const settings = { rows: ROWS, containerBytes: CONTAINER_BYTES }
  const place = { ...environment, directory, nodeFlags: HEAP }
  try {
    return await using(launchAll(await freePorts(3), settings, place), async (servers) => {
      await fill(servers[await startAll(servers)]!, ROWS)
      await actAll(servers, 'watch')
      await underLoad(servers, CALLERS, async () => {
        for (let i = 0; i < SNAPSHOTS; i++) await nextSnapshots(servers)
      })
      return Math.max(...(await actAll<number>(servers, 'peakBytes')))
    })
  } finally {
    rmSync(directory, { recursive: true })
  }
}
