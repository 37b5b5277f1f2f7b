import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'rxraft/client'
import { WebSocket } from 'ws'
import { eventually } from '../../rig/eventually.ts'
import { freePorts } from '../../rig/ports.ts'
import { launch, type Environment } from '../harness/server.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Totals } from '../subjects/liveQueries.ts'
import type { Suite } from '../suite.ts'

const CLIENTS = 1_000
const COMMITS = 30

/** Milliseconds between two commits, so that no query runs once for both. */
const PAUSE_MS = 50

/** The user whose list each client watches. A commit changes that of user 0. */
const CASES: Record<string, (client: number) => number> = {
  'equal, none changes': () => 1,
  'different, one changes': (client) => client,
  'equal, all change': () => 0,
}

export const liveQueries: Suite = {
  name: 'live-queries',
  about: 'cost of a commit for a server with 1,000 WebSockets, each with a live query',
  notQuick: true,
  run: async ({ runs }, environment, print) => {
    const found: Result[] = []
    for (const [name, userOf] of Object.entries(CASES)) {
      const totals = await measure(userOf, runs, environment)
      for (const metric of ['cpu', 'queries', 'checks'] as const) {
        const values = totals.slice(1).map((it, i) => (it[metric] - totals[i]![metric]) / COMMITS)
        const unit = metric === 'cpu' ? 'ms/commit' : 'calls/commit'
        found.push(summarize({ suite: 'live-queries', case: name, metric, unit, values }))
      }
    }
    print(formatResults(found))
    return found
  },
}

/** Returns the totals of the server after a warm-up, and after each run. */
async function measure(userOf: (client: number) => number, runs: number, environment: Environment) {
  const port = (await freePorts(1))[0]!
  const members = [{ id: 'a', port }]
  const config = { id: 'a', members, joins: false, directory: environment.directory, mode: '' }
  const server = launch({ name: 'live', script: 'liveQueries.ts', mode: '' }, config, environment)
  const servers = [`ws://127.0.0.1:${port}/clients`]
  const open = () => connect({ servers, cluster: 'bench', WebSocket, timeout: 60_000 })
  const users = Array.from({ length: CLIENTS }, (_, i) => userOf(i))
  const clients: ReturnType<typeof open>[] = []
  let missing = 0
  try {
    await server.call('start')
    for (const user of users) {
      const client = open()
      clients.push(client)
      missing++
      client.liveQuery({ type: 'list', user }).subscribe(() => missing--)
      if (clients.length % 50 === 0) await eventually(() => missing === 0)
    }
    const totals: Totals[] = []
    while (totals.length <= runs) {
      for (let i = 0; i < COMMITS; i++) {
        missing += users.filter((user) => user === 0).length
        await clients[0]!.apply({ type: 'change' })
        await Promise.all([eventually(() => missing === 0), sleep(PAUSE_MS)])
      }
      totals.push((await server.call('act', 'totals')) as Totals)
    }
    return totals
  } finally {
    for (const client of clients) client.close()
    await server.stop()
  }
}
