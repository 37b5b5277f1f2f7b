import { Logger, type Provider } from '@nestjs/common'
import { partsOf } from 'rxraft'
import { coordinate, type Coordinator } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { machine } from './machine.ts'

const logger = new Logger('Cluster')

const start = ({ DATA, DISCOVER, LISTEN, SECRET, BOOTSTRAP } = process.env) =>
  replica({
    machine,
    directory: DATA ?? './data/nest',
    discover: DISCOVER,
    listen: LISTEN,
    secret: SECRET,
    bootstrap: BOOTSTRAP === 'false' ? false : undefined,
    // In place of `enableShutdownHooks()`: the vote must move before Nest waits for requests.
    handleSignals: true,
  })

/** This process's replica. Inject it wherever you need the shared state. */
export class Cluster {
  readonly parts
  readonly coordinator: Coordinator

  constructor(readonly node: Awaited<ReturnType<typeof start>>) {
    this.parts = partsOf(node, machine)
    this.coordinator = coordinate(node)
    // A failed node never starts again, so the supervisor must start a new process.
    node.role$.subscribe({
      error: (error: unknown) => {
        logger.fatal(error)
        process.exit(1)
      },
    })
  }
}

/** Does not wait for `node.ready()`: probes and dashboard must answer while the cluster forms. */
export const clusterProvider: Provider = {
  provide: Cluster,
  useFactory: async () => new Cluster(await start()),
}
