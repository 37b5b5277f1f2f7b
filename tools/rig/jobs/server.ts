// One server of a cluster for jobs, with a port for clients.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { serveClients } from 'rxraft/client/server'
import { serveCoordination } from 'rxraft/coordination'
import type { ServerConfig } from './cluster.ts'
import { CLUSTER, nodeOf } from './node.ts'

const config = JSON.parse(process.argv[2]!) as ServerConfig
const { id, clients, directory } = config

export const node = nodeOf(config)
node.role$.subscribe(({ role }) => {
  if (role === 'leader') writeFileSync(join(directory, 'leader'), id)
})
node.connect()
const { watch } = serveCoordination(node)
serveClients(node, {
  cluster: CLUSTER,
  listen: clients[id]!,
  addressOf: (id) => clients[id],
  watch,
  allow: { command: () => true, query: () => true, watch: () => true },
}).subscribe()

// Node writes CPU profiles only on an orderly exit.
process.once('SIGTERM', () => process.exit())
