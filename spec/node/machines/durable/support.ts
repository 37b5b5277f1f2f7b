import { filter, firstValueFrom, map, noop, type Subscription } from 'rxjs'
import { onTestFinished } from 'vitest'
import { memory, memoryDisk } from '../../../../adapters/storage/memory.ts'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import {
  SimulatedDatabase,
  type DurableStore,
} from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import type {
  Command,
  StoreNode,
  StoreOptions,
} from '../../../../tools/simulator/workload/store.ts'
import { VirtualCluster } from '../../../support/virtualCluster.ts'

export const append = (value: string): Command => ({ type: 'append', key: 'list', value })

type Options = Partial<Omit<StoreOptions, 'machine'>>

/** Servers with durable machines, in virtual time. */
export class Servers {
  readonly cluster = new VirtualCluster<unknown, Command, unknown>()
  readonly random = seeded(1)
  readonly clock = this.cluster.clock
  readonly settle = this.cluster.settle
  readonly advance = this.cluster.advance

  constructor() {
    // Each test reads the failures that it expects from `Server.failure`.
    this.cluster.failures$.subscribe(noop)
  }

  add(id = 'a', options: Options = {}): Server {
    return new Server(this, { id, ...options })
  }
}

/** A server that keeps its disk and its database between starts. */
class Server {
  disk = memoryDisk()
  database = new SimulatedDatabase()
  node!: StoreNode
  running: (Subscription & AsyncDisposable) | undefined
  /** Resolves with the error that stops the node. */
  failure!: Promise<unknown>

  constructor(
    private readonly servers: Servers,
    private readonly options: Options & { readonly id: string },
  ) {
    onTestFinished(() => servers.cluster.crash(options.id))
  }

  /** Starts or restarts the server. `change` replaces parts of its machine. */
  start(change: (machine: DurableStore) => Partial<DurableStore> = () => ({})): this {
    const { cluster, random } = this.servers
    const { id } = this.options
    const whole = this.database.machine()
    const machine = { ...whole, ...change(whole) }
    const options = { machine, storage: memory(this.disk), random, ...this.options }
    this.failure = firstValueFrom(
      cluster.failures$.pipe(
        filter((failure) => failure.id === id),
        map(({ error }) => error),
      ),
    )
    // The cluster is typed for reducers, and `raft()` takes both kinds of machines.
    this.node = cluster.restart(id, options as never) as StoreNode
    this.running = this.node.connect()
    return this
  }

  get list(): string | undefined {
    return this.database.data.contents.get('list')
  }

  /** Appends the values in one batch. */
  append(values: Iterable<string>): Promise<unknown> {
    return this.servers.settle(
      Promise.all([...values].map((value) => this.node.apply(append(value)))),
    )
  }
}
