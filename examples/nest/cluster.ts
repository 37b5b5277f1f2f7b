import { Logger, type Provider } from '@nestjs/common'
import type { NodeOf } from 'rxraft'
import { replica } from 'rxraft/replica'
import { machine } from './machine.ts'

/** This process's replica. Inject it wherever you need the shared state. */
export const NODE = Symbol('node')
export type Node = NodeOf<typeof machine>

/** Does not wait for `node.ready()`: probes and dashboard must answer while the cluster forms. */
async function start({ DATA, DISCOVER, LISTEN, SECRET, BOOTSTRAP } = process.env): Promise<Node> {
  const node = await replica({
    machine,
    directory: DATA ?? './data/nest',
    discover: DISCOVER,
    listen: LISTEN,
    secret: SECRET,
    bootstrap: BOOTSTRAP === 'false' ? false : undefined,
    // In place of `enableShutdownHooks()`: the vote must move before Nest waits for requests.
    handleSignals: true,
  })
  // A failed node never starts again, so the supervisor must start a new process.
  node.role$.subscribe({
    error: (error: unknown) => {
      new Logger('Cluster').fatal(error)
      process.exit(1)
    },
  })
  return node
}

export const clusterProvider: Provider = { provide: NODE, useFactory: start }
