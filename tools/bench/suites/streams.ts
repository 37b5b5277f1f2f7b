import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { launch, type Server } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Reading } from '../subjects/readers.ts'
import type { Suite } from '../suite.ts'

const COMMITS = 2_000_000
const QUICK_COMMITS = 200_000

const METRICS = [
  { key: 'extra', metric: 'extra memory', unit: 'MB', aim: { atMost: 16 } },
  { key: 'block', metric: 'longest block', unit: 'ms', aim: { atMost: 20 } },
  { key: 'rate', metric: 'throughput', unit: 'commits/s', aim: undefined },
] as const

export const streams: Suite = {
  name: 'streams',
  about: 'memory and blocks of the event loop while follow and consume read a long log',
  run: async ({ isQuick, runs }, environment, print) => {
    const count = isQuick ? QUICK_COMMITS : COMMITS
    const directory = mkdtempSync(join(environment.directory, 'streams-'))
    const config = { id: 'a', members: [], joins: false, directory, mode: '' }
    const server = launch({ name: 'streams', script: 'readers.ts', mode: '' }, config, environment)
    try {
      await server.call('start')
      await server.call('act', 'fill', count)
      const found = [
        ...(await measure(server, { reader: 'for await', count }, runs)),
        ...(await measure(server, { reader: 'consume', count }, runs)),
      ]
      print(formatResults(found))
      return found
    } finally {
      await server.stop()
      rmSync(directory, { recursive: true, force: true })
    }
  },
}

async function measure(server: Server, reading: Reading, runs: number): Promise<Result[]> {
  type Measured = Record<(typeof METRICS)[number]['key'], number>
  const all: Measured[] = []
  while (all.length < runs) all.push((await server.call('act', 'read', reading)) as Measured)
  const named = {
    suite: 'streams',
    case: `${reading.reader}, ${reading.count.toLocaleString('en')} commits`,
  }
  return METRICS.map(({ key, ...metric }) =>
    summarize({ ...named, ...metric, values: all.map((measured) => measured[key]) }),
  )
}
