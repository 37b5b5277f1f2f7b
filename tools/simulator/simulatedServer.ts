import { noop, type Subscription } from 'rxjs'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { SimulatedDisk } from './disk/simulatedDisk.ts'
import type { ServerClock } from './time/serverClock.ts'
import { ObservedStore } from './workload/observedStore.ts'
import type { StoreNode } from './workload/store.ts'

/** Receives events of a server. */
export interface ServerObserver {
  started(server: SimulatedServer): void
  /** The server crashed, or stopped with an error. */
  stopped(server: SimulatedServer, error?: unknown): void
  stepped(server: SimulatedServer, step: Step): void
}

/** A server with the real engine. Each start creates a new node with the same disk. */
export class SimulatedServer {
  /** The node; `undefined` while the server is down. */
  node: StoreNode | undefined
  /** Number of the current or last incarnation, from 1; 0 before the first start. */
  incarnation = 0
  /** State machine of the current or last incarnation. */
  store = new ObservedStore()
  #running: Subscription | undefined
  #members: readonly NodeId[]

  constructor(
    readonly id: NodeId,
    readonly clock: ServerClock,
    readonly disk: SimulatedDisk,
    private readonly make: (store: ObservedStore, members: readonly NodeId[]) => StoreNode,
    private readonly observer: ServerObserver,
    initialMembers: readonly NodeId[],
  ) {
    this.#members = initialMembers
  }

  /** Starts a node unless one runs. `members` replaces the option from then on. */
  start(members?: readonly NodeId[]): void {
    if (this.node !== undefined) return
    this.#members = members ?? this.#members
    this.store = new ObservedStore()
    const node = this.make(this.store, this.#members)
    this.node = node
    this.incarnation++
    this.observer.started(this)
    // The timers behind notices would shift a server's other timers after a pause, and so change what a seed does.
    node.tools.steps$.subscribe({
      next: (step) => this.observer.stepped(this, step),
      error: (error: unknown) => {
        this.disk.lose(1)
        this.#onStopped(error)
      },
    })
    this.#running = node.connect()
    // The node may have failed on connecting.
    if (this.node === undefined) this.#running.unsubscribe()
  }

  /** Kills the process. The part `keep` of the unsynced data is on disk afterwards. */
  crash(keep: number): void {
    if (this.node === undefined) return
    this.disk.lose(keep)
    const running = this.#running
    this.#onStopped()
    running?.unsubscribe()
  }

  /** Stops the node in order. `then` runs when it is down, unless it crashes or fails before. */
  stop(timeout: Millis, then: () => void): void {
    const { node } = this
    const complete = (): void => {
      if (this.node !== node) return
      this.crash(1)
      then()
    }
    node?.tools.steps$.subscribe({ complete, error: noop })
    void node?.stop({ timeout })
  }

  #onStopped(error?: unknown): void {
    this.node = undefined
    this.#running = undefined
    this.clock.clear()
    if (error === undefined) this.observer.stopped(this)
    else this.observer.stopped(this, error)
  }
}
