import { execFileSync } from 'node:child_process'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import type { OfHistory, Place } from './cells.ts'
import { FILES } from './damages.ts'
import { Experiment, within, type Server } from './experiment.ts'
import type { Keys } from './journal.ts'
import type { Outcome } from './outcome.ts'

/** Keeps the times of the files. The sockets `lock` stay behind, as after a crash. */
export const copy = (from: string, to: string): void => void execFileSync('cp', ['-a', from, to])

/** Replicas in the folders `0`, `1` and so on. The fourth is a newcomer. */
export class Cluster {
  readonly servers: Server[] = []

  constructor(
    private readonly experiment: Experiment,
    private readonly size: 1 | 3,
    private readonly place: Place,
  ) {}

  directoryOf = (n: number): string => `${this.place.home}/now/${n}`

  at = (n: number): Server => this.servers[n]!

  async start(n: number): Promise<Server> {
    const discover = this.place.addresses.slice(0, Math.max(3, n + 1))
    const options =
      this.size === 1 ? {} : { discover, listen: discover[n], bootstrap: { until: '2999-01-01' } }
    return (this.servers[n] = await this.experiment.start(this.directoryOf(n), options))
  }

  async startAll(): Promise<void> {
    const servers = await Promise.all([0, 1, 2].slice(0, this.size).map((n) => this.start(n)))
    await within('the start', Promise.all(servers.map(({ node }) => node.ready())))
  }

  async stop(...all: number[]): Promise<void> {
    await this.experiment.stop(...all.map(this.at))
    await this.experiment.closeFiles()
  }

  /** Leaves the files as they are while the replicas run. */
  async crash(...all: number[]): Promise<void> {
    const directories = all.map(this.directoryOf)
    for (const directory of directories) copy(directory, `${directory}.image`)
    await this.stop(...all)
    for (const directory of directories) {
      rmSync(directory, { recursive: true })
      renameSync(`${directory}.image`, directory)
    }
  }

  /** Writes until a replica says that it leads. */
  async findLeader(): Promise<number> {
    await this.experiment.write(this.at(0), 1)
    const leader = this.servers.findIndex(({ isLeader }) => isLeader)
    return leader < 0 ? this.findLeader() : leader
  }
}

/** Leaves a cluster with two snapshots behind it in `now`, its files after the first in `old`, and its `keys`. */
export function makeHistory({ machine, size }: OfHistory, place: Place): Promise<Outcome> {
  const { home } = place
  const experiment = new Experiment(machine)
  const cluster = new Cluster(experiment, size, place)
  const newest = () => FILES['newest.log'].find(cluster.directoryOf(0))

  async function liveOnce(): Promise<void> {
    await cluster.startAll()
    const first = cluster.at(0)
    await experiment.write(first, 24, 2_000)
    for (const server of cluster.servers) {
      await experiment.check(server)
      await server.node.promises.snapshot()
    }
    await experiment.refuse(first)
    // The newest segment has just begun, so that it takes the writes of a cell too.
    for (const before = newest(); newest() === before;) await experiment.write(first, 1, 3_000)
    await experiment.write(first, 2, 3_000)
    await cluster.stop(...cluster.servers.keys())
  }

  return experiment.run(async () => {
    await liveOnce()
    copy(`${home}/now`, `${home}/old`)
    await liveOnce()
    const { sent, acknowledged } = experiment
    writeFileSync(`${home}/keys`, JSON.stringify({ sent, acknowledged } satisfies Keys))
  })
}
