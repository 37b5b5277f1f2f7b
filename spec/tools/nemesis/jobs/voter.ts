import { join } from 'node:path'
import { coordinate } from 'rxraft/coordination'
import type { ServerConfig } from '../../../../bench/jobs/cluster.ts'
import { node } from '../../../../bench/jobs/server.ts'
import { runProgram } from './program.ts'

const { directory } = JSON.parse(process.argv[2]!) as ServerConfig
node.status$.subscribe(({ difference }) => {
  if (difference !== undefined)
    throw new Error(`this server differs: ${JSON.stringify(difference)}`)
})
runProgram(coordinate(node), join(directory, 'attempts'))
