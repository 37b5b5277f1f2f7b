import { BehaviorSubject, Subject, type Observable, type ObservableInput } from 'rxjs'
import { memory } from '../../adapters/storage/memory.ts'
import { latency, network } from '../../adapters/transport/memory.ts'
import type { NetworkOptions, Partition } from '../../adapters/transport/memory.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { RaftNode, RaftOptions, Storage } from '../../node/main.ts'
import type { Failure } from '../../extensions/testing/cluster.ts'
import { TestServer } from '../../extensions/testing/server.ts'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { raft } from './standIn.ts'

export type Options<S, C, R, Q, A> = Omit<RaftOptions<S, C, R, Q, A>, 'id' | 'storage'> & {
  readonly storage?: Storage
}

/** Servers in virtual time. Unlike those of `cluster()`, each has options of its own at each start. */
export class VirtualCluster<S, C, R, Q = never, A = never> {
  readonly #failures$ = new Subject<Failure>()
  /** Without a subscriber, a failure is an unhandled error. */
  readonly failures$ = this.#failures$.asObservable()
  /** The `raft` of an earlier release, for the next starts of a server. */
  readonly releases = new Map<NodeId, typeof raft>()
  readonly #partitions$ = new BehaviorSubject<Partition>(undefined)
  readonly #servers = new Map<NodeId, TestServer<C, R, Q, A, S>>()
  readonly #options = new Map<NodeId, Options<S, C, R, Q, A>>()
  readonly #network

  constructor(
    links: NetworkOptions = {},
    readonly clock = new VirtualClock(),
  ) {
    const [partitions$, link] = [this.#partitions$, () => latency(1, clock)]
    this.#network = network({ scheduler: clock, partitions$, link, ...links })
  }

  get ids(): NodeId[] {
    return [...this.#servers.keys()]
  }

  /** Creates the first node of a server, which runs after `start`. */
  add(id: NodeId, options: Options<S, C, R, Q, A>): void {
    const storage: Storage = memory()
    const virtual = { scheduler: this.clock, turnScheduler: this.clock, log: false as const }
    const create = () =>
      (this.releases.get(id) ?? raft)({
        id,
        storage,
        transport: this.#network.join(id),
        ...virtual,
        ...this.#options.get(id)!,
      })
    const onError = (error: unknown): void => {
      if (this.#failures$.observed) this.#failures$.next({ id, error })
      else void Promise.reject(new Error(`${id} failed`, { cause: error }))
    }
    this.#options.set(id, options)
    this.#servers.set(id, new TestServer(create, onError))
  }

  /** A transport for a test to wrap. */
  join = (id: NodeId) => this.#network.join(id)

  node = (id: NodeId): RaftNode<C, R, Q, A, S> => this.#servers.get(id)!.node

  watch<T>(id: NodeId, look: (node: RaftNode<C, R, Q, A, S>) => ObservableInput<T>): Observable<T> {
    return this.#servers.get(id)!.watch(look)
  }

  /** Does nothing if the server runs. */
  start = (id: NodeId): void => void this.#servers.get(id)!.start()
  crash = (id: NodeId): void => void this.#servers.get(id)?.crash()
  stop = (): void => this.#servers.forEach((server) => server.stop())
  partition = (groups: Partition): void => this.#partitions$.next(groups)

  /** Starts a server anew, on its storage. A server that is not there yet needs options. */
  restart = (id: NodeId, options = this.#options.get(id)!): RaftNode<C, R, Q, A, S> => {
    this.crash(id)
    if (this.#servers.has(id)) this.#options.set(id, options)
    else this.add(id, options)
    this.start(id)
    return this.node(id)
  }

  /** Lets time pass. Promises settle only afterwards. */
  pass = (ms: number): void => this.clock.runUntil(this.clock.now() + ms)

  /** Lets time pass, and promises settle after each `step`. */
  advance = async (ms: number, step = 1): Promise<void> => {
    for (let passed = 0; passed < ms; passed += step) {
      await new Promise(setImmediate)
      this.pass(step)
    }
  }

  /** Lets time pass until the promise settles. */
  settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => (isSettled = true))
    for (let ms = 0; !isSettled; ms++) {
      if (ms > 30_000) throw new Error('the promise does not settle')
      this.pass(1)
      await new Promise(setImmediate)
    }
    return promise
  }
}
