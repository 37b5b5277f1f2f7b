import { join } from 'node:path'
import { coordinate } from 'rxraft/coordination'
import type { ServerConfig } from '../../rig/jobs/cluster.ts'
import { node } from '../../rig/jobs/server.ts'
import { runProgram } from './program.ts'

const { directory } = JSON.parse(process.argv[2]!) as ServerConfig
node.trace$.subscribe((trace) => {
  if (trace.type === 'notice' && trace.code === 'diverged') throw new Error(trace.message)
})
const shop = coordinate(node)
runProgram(shop, join(directory, 'attempts'))
shop
  .queue(`heap of ${node.id}`)
  .work(() => (gc!(), process.memoryUsage().heapUsed))
  .subscribe()
