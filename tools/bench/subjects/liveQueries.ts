/** One server in memory, with a list of ten rows for each user, and a port for WebSockets. */
import { defineMachine, raft } from 'rxraft'
import { serveWebSockets } from 'rxraft/client/websocket'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { WebSocketServer } from 'ws'
import { fail } from '../harness/load.ts'
import { runWorker } from '../harness/worker.ts'

/** Totals since the start. `cpu` is in milliseconds. */
export type Totals = Record<'cpu' | 'queries' | 'checks', number>

const counts = { queries: 0, checks: 0 }
const rows = Array.from({ length: 10 }, (_, id) => ({ id, name: `monitor ${id}`, isUp: true }))

const machine = defineMachine({
  initial: 0,
  commands: { change: (version) => [version + 1, version + 1] },
  queries: {
    // Only the list of user 0 changes.
    list: (version, { user }: { user: number }) => {
      counts.queries++
      return { version: user === 0 ? version : 0, rows }
    },
  },
})

function totals(): Totals {
  const { user, system } = process.cpuUsage()
  return { ...counts, cpu: (user + system) / 1000 }
}

runWorker(async ({ id, members }) => {
  const adapters = { storage: memory(), transport: network().join(id) }
  const node = raft({ id, members: [id], machine, ...adapters, strict: false, log: false })
  serveWebSockets(node, {
    WebSocketServer,
    cluster: 'bench',
    listen: `127.0.0.1:${members[0]!.port}`,
    allow: { command: () => true, query: () => ++counts.checks > 0 },
  }).subscribe({ error: fail })
  node.connect()
  await node.ready()
  return { leads: true, actions: { totals: () => Promise.resolve(totals()) } }
})
