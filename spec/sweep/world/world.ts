// Everything that one cell can use. Each cell gets a new world, so it can run alone.
import { noop, Subscription } from 'rxjs'
import { partsOf } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { coordinate, serveCoordination, type Coordinator } from 'rxraft/coordination'
import { freePort } from '../../../tools/rig/ports.ts'
import { pass, resetClock, within } from './clock.ts'
import { Cluster, TIMEOUT, type Node, type Replica, type Setup } from './cluster.ts'
import { expectIo } from './io.ts'
import { put, reducerMachine } from './machines.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

/** What the application holds. */
export type Host = 'node' | 'replica' | 'client'

const PARTS = reducerMachine()

const connectTo = (server: string, { hasLowLimits, strict }: Setup) =>
  connect<unknown, unknown, unknown, unknown, unknown>({
    servers: [server],
    cluster: 'sweep',
    timeout: TIMEOUT,
    ...(strict && { strict }),
    ...(hasLowLimits && { maxWaiting: 16, maxInFlight: 1 }),
  })

export class World {
  readonly cluster: Cluster
  client: ReturnType<typeof connectTo> | undefined
  coordinator!: Coordinator
  /** Stands for another process. */
  peerCoordinator!: Coordinator
  /** A job that waits in the queue. */
  jobId = 1
  /** What `console.warn` has got. */
  readonly warnings: string[] = []
  /** Observes the subject as the manual advises. */
  watchdog = Subscription.EMPTY
  failure: unknown
  /** When the first stop began. */
  stopBegan: number | undefined
  /** Resolves with the time at which the first stop ended. */
  readonly stopEnded: Promise<number>
  #onStop: (stop: { readonly ending: unknown }) => void = noop
  #serving = Subscription.EMPTY

  constructor(
    readonly host: Host,
    private readonly setup: Setup,
  ) {
    this.cluster = new Cluster(host === 'client' ? { ...setup, hasLowLimits: false } : setup)
    // Waits from here, because a node notices a handler that waits for its stop.
    this.stopEnded = new Promise<{ ending: unknown }>((resolve) => (this.#onStop = resolve))
      .then(({ ending }) => ending)
      .then(() => performance.now())
    this.stopEnded.catch(noop)
  }

  get node(): Node {
    return this.cluster.subject
  }

  get part() {
    return partsOf(this.node, PARTS).app
  }

  /** Takes the calls of the application. */
  get target(): {
    apply(command: unknown, options?: { timeout: number }): Promise<unknown>
    read(query: unknown): Promise<unknown>
  } {
    return this.client ?? this.node
  }

  /** Whether the cluster has had a leader. */
  get hasBegun(): boolean {
    return this.setup.start === undefined
  }

  async start(hasCoordination: boolean): Promise<void> {
    const { host, setup, cluster } = this
    resetClock()
    expectIo(host !== 'node' || setup.machine === 'sqlite')
    process.env['NODE_ENV'] = setup.isInProduction ? 'production' : 'development'
    console.warn = (text: unknown) => this.warnings.push(String(text))
    await (host === 'replica' ? cluster.startReplicas() : cluster.startNodes())
    if (setup.inThread) cluster.hideSubject()
    this.watchdog = this.node.role$.subscribe({ error: (error: unknown) => (this.failure = error) })
    if (host === 'client') await this.#startClient()
    if (hasCoordination) await this.#startCoordination()
    if (this.hasBegun) await within(30_000, this.target.apply(put()))
  }

  /** Returns the product's own promise, and does not touch it. */
  readonly stop = (): Promise<void> => {
    this.stopBegan ??= performance.now()
    const { host, node, client } = this
    const ending = client
      ? Promise.resolve(client.close())
      : host === 'replica'
        ? (node as Replica).leave()
        : node.stop()
    this.#onStop({ ending })
    return ending
  }

  /** Stops the node without waiting for anything. */
  disconnect(): void {
    this.stopBegan ??= performance.now()
    this.#onStop({ ending: this.node.connect().unsubscribe() })
  }

  /** Closes the port that the client uses. */
  hangUp(): void {
    this.#serving.unsubscribe()
  }

  async close(): Promise<void> {
    this.client?.close()
    this.hangUp()
    await this.cluster.close()
  }

  async #startClient(): Promise<void> {
    const listen = `127.0.0.1:${await freePort()}`
    const options = { cluster: 'sweep', listen, ...serveCoordination(this.node) }
    this.#serving = serveClients(this.node, { allow: ALLOW_ALL, ...options }).subscribe()
    await pass(1)
    this.client = connectTo(listen, this.setup)
  }

  async #startCoordination(): Promise<void> {
    const { cluster, setup } = this
    const options = { timeout: TIMEOUT, ...(setup.strict && { strict: true }) }
    for (const node of cluster.nodes) serveCoordination(node)
    this.coordinator = coordinate(this.client ?? this.node, options)
    this.peerCoordinator = coordinate(cluster.peer, options)
    if (this.hasBegun) this.jobId = await within(30_000, this.coordinator.queue('jobs').add(put()))
  }
}
