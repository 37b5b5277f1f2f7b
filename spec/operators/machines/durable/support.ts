import { firstValueFrom, ignoreElements, type Subscription } from 'rxjs'
import { onTestFinished } from 'vitest'
import { memory, memoryDisk } from '../../../../adapters/storage/memory.ts'
import { latency, network } from '../../../../adapters/transport/memory.ts'
import { raft } from '../../../../operators/raft.ts'
import { seeded } from '../../../../testing/seeded.ts'
import {
  SimulatedDatabase,
  type DurableStore,
} from '../../../../testing/simulation/durable/simulatedDatabase.ts'
import { VirtualClock } from '../../../../testing/simulation/time/virtualClock.ts'
import type {
  Command,
  StoreNode,
  StoreOptions,
} from '../../../../testing/simulation/workload/store.ts'

export const append = (value: string): Command => ({ type: 'append', key: 'list', value })

type Options = Partial<Omit<StoreOptions, 'machine'>>

/** Servers with durable machines, in virtual time. */
export class Servers {
  readonly clock = new VirtualClock()
  readonly network = network({ scheduler: this.clock, link: () => latency(1, this.clock) })
  readonly random = seeded(1)

  add(id = 'a', options: Options = {}): Server {
    return new Server(this, { id, ...options })
  }

  /** Advances the clock until the promise settles. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => (isSettled = true))
    for (let ms = 0; !isSettled; ms++) {
      if (ms > 20_000) throw new Error('the promise did not settle')
      await this.advance(1)
    }
    return promise
  }

  async advance(ms: number): Promise<void> {
    for (let i = 0; i < ms; i++) {
      this.clock.runUntil(this.clock.now() + 1)
      await Promise.resolve()
    }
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
    onTestFinished(() => this.running?.unsubscribe())
  }

  /** Starts or restarts the server. `change` replaces parts of its machine. */
  start(change: (machine: DurableStore) => Partial<DurableStore> = () => ({})): this {
    const { clock, network, random } = this.servers
    this.running?.unsubscribe()
    const machine = this.database.machine()
    this.node = raft({
      machine: { ...machine, ...change(machine) },
      storage: memory(this.disk),
      transport: network.join(this.options.id),
      scheduler: clock,
      turnScheduler: clock,
      random,
      log: false,
      ...this.options,
    })
    this.failure = firstValueFrom(this.node.trace$.pipe(ignoreElements())).catch(
      (error: unknown) => error,
    )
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
