import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { launch } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const ENTRIES = 1_000_000
const QUICK_ENTRIES = 100_000

/** Seconds. */
const MAX_SECONDS = 2

export const restart: Suite = {
  name: 'restart',
  about:
    'time until a restarted server has applied its whole log, without a snapshot, and accepts commands',
  run: async ({ isQuick, runs }, environment, print) => {
    const entries = isQuick ? QUICK_ENTRIES : ENTRIES
    const directory = mkdtempSync(join(environment.directory, 'restart-'))
    const subject = { name: 'restart', script: 'fullLog.ts', mode: '' }
    const members = [{ id: 'a', port: 0 }]
    const withServer = async (work: (call: Call) => Promise<unknown>): Promise<unknown> => {
      const config = { id: 'a', members, joins: false, directory, mode: '' }
      const server = launch(subject, config, environment)
      try {
        await server.call('start')
        return await work((act, argument) => server.call('act', act, argument))
      } finally {
        await server.stop()
      }
    }
    try {
      await withServer((call) => call('fill', entries))
      const ready: number[] = []
      for (let run = 0; run < runs; run++) {
        ready.push((await withServer((call) => call('ready', entries))) as number)
      }
      const aim = { atMost: MAX_SECONDS }
      const named = { suite: 'restart', case: `${entries.toLocaleString('en')} entries` }
      const found = [summarize({ ...named, metric: 'ready', unit: 's', values: ready, aim })]
      print(formatResults(found))
      return found
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  },
}

type Call = (act: string, argument?: unknown) => Promise<unknown>
