// One server of a cluster for jobs, with files, TCP and default timeouts.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { combine, raft } from 'rxraft'
import { serveClients } from 'rxraft/client/server'
import { coordination, serveCoordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import type { ServerConfig } from './cluster.ts'

const { id, peers, clients, directory, options } = JSON.parse(process.argv[2]!) as ServerConfig
const cluster = 'jobs'

export const node = raft({
  id,
  members: Object.keys(peers),
  machine: combine(coordination),
  storage: file(join(directory, id)),
  transport: tcp({ id, cluster, listen: peers[id]!, peers }),
  ...options,
})
node.role$.subscribe(({ role }) => {
  if (role === 'leader') writeFileSync(join(directory, 'leader'), id)
})
node.connect()
const { watch } = serveCoordination(node)
serveClients(node, {
  cluster,
  listen: clients[id]!,
  addressOf: (id) => clients[id],
  watch,
}).subscribe()

// Node writes CPU profiles only on an orderly exit.
process.once('SIGTERM', () => process.exit())
