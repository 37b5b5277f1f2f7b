import { OutsideCluster, UnknownMembers } from '../../lib/protocol/errors.ts'
import { initialConfiguration } from '../../lib/protocol/members.ts'
import { ELECTION_TIMEOUT } from '../../lib/options/derived.ts'
import { raft } from '../../node/raft.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { NodeId, MembershipChange } from '../../lib/protocol/types.ts'
import { Prng } from '../../extensions/testing/prng.ts'
import { VirtualClock } from './time/virtualClock.ts'
import {
  startsWithOthers,
  earlierSave,
  upgradedSave,
  type EarlierCluster,
} from './disk/earlierCluster.ts'
import { SimulatedDisk, type DiskObserver, type SyncTime } from './disk/simulatedDisk.ts'
import {
  addressOf,
  SimulatedNetwork,
  type Latency,
  type NetworkObserver,
} from './simulatedNetwork.ts'
import type { DurableStore } from './durable/simulatedDatabase.ts'
import { SimulatedServer, type ServerObserver } from './simulatedServer.ts'
import { ServerClock } from './time/serverClock.ts'
import type { MembershipTracker } from './members/membershipTracker.ts'
import type { ObservedStore } from './workload/observedStore.ts'
import { hasOldTiming, type RunProfile } from './profile/runProfile.ts'
import type { StoreOptions } from './workload/store.ts'

/** Receives all events of a simulated cluster. */
export interface ClusterObserver extends ServerObserver, NetworkObserver {
  delivered(envelope: Envelope): void
  durable(disk: SimulatedDisk, what: string): void
  wiped(disk: SimulatedDisk): void
  diskDamaged(disk: SimulatedDisk, fault: 'failFsync' | 'fillDisk' | 'garbleChunk'): void
}

export interface SimulatedClusterOptions {
  /** Ids of the initial members. */
  readonly initialMembers: readonly NodeId[]
  /** Servers that changes can add. Default: none. */
  readonly spares?: readonly NodeId[]
  readonly seed: number
  readonly latency?: Latency
  readonly syncTime?: SyncTime
  /** Default: the engine's own settings. */
  readonly profile?: RunProfile
  /** Leader priorities of initial members. Default: none. */
  readonly priorities?: Readonly<Record<NodeId, number>>
  /** Servers that are witnesses, in all incarnations. Default: none. */
  readonly witnesses?: ReadonlySet<NodeId>
  /** What the last initial member's disk has from an earlier cluster. Default: nothing. */
  readonly earlier?: EarlierCluster
  /** The cluster begins without a level, so that seals can raise it. */
  readonly isUpgraded?: boolean
  /** Returns a durable machine for a server that starts. Default: servers have a reducer. */
  readonly durable?: ((cluster: SimulatedCluster, id: NodeId) => DurableStore) | undefined
  /** Changes the options of each node before it starts. */
  readonly configure?: (options: StoreOptions) => StoreOptions
}

/** Servers with their disks, the network and the clock. The seed determines everything random. */
export class SimulatedCluster {
  readonly clock = new VirtualClock()
  readonly network: SimulatedNetwork
  readonly servers: readonly SimulatedServer[]
  /** Servers whose disks were erased. */
  readonly wiped = new Set<NodeId>()
  /** Servers that wait for a copy of another's database. */
  readonly withoutDatabase = new Set<NodeId>()
  readonly #byId: ReadonlyMap<NodeId, SimulatedServer>
  /** An initial member that waits until the others have formed a cluster. */
  #lateServer: SimulatedServer | undefined

  constructor(
    readonly options: SimulatedClusterOptions,
    readonly membership: MembershipTracker,
    private readonly observer: ClusterObserver,
  ) {
    const { initialMembers, spares = [], seed, latency } = options
    const ids = [...initialMembers, ...spares]
    const chance = new Prng(seed, 'network')
    this.network = new SimulatedNetwork(ids, this.clock, chance, observer, latency)
    this.servers = ids.map((id) => this.#server(id))
    this.#byId = new Map(this.servers.map((server) => [server.id, server]))
  }

  /** Starts the initial members at once, except one with the disk of an earlier cluster that has to wait. */
  startInitialMembers(): void {
    const { initialMembers, earlier = 'none', seed } = this.options
    const last = this.server(initialMembers.at(-1)!)!
    const witnesses = initialMembers.filter((id) => this.witnesses.has(id))
    const members = initialConfiguration(
      initialMembers,
      this.addressesOf(initialMembers),
      witnesses,
    )
    if (earlier !== 'none') last.disk.preload(earlierSave(last.id, members, earlier))
    if (this.options.isUpgraded)
      for (const id of initialMembers) this.server(id)!.disk.preload(upgradedSave(id, members))
    const isLate = earlier !== 'none' && !startsWithOthers(seed)
    for (const id of initialMembers) if (id !== last.id || !isLate) this.server(id)!.start()
    if (isLate) this.#startLate((this.#lateServer = last))
  }

  /** Starts the server once a quorum belongs to the new cluster for good. */
  #startLate(server: SimulatedServer): void {
    const { initialMembers } = this.options
    const others = initialMembers.filter((id) => id !== server.id)
    const confirmed = others.filter((id) => this.server(id)!.disk.image.identity?.isConfirmed)
    if (confirmed.length * 2 <= initialMembers.length) {
      return void this.clock.after(CHECK_INTERVAL_MS, () => this.#startLate(server))
    }
    this.#lateServer = undefined
    server.start()
  }

  /** Starts a server, unless it has to wait until the others have formed a cluster. */
  start(server: SimulatedServer): void {
    if (server !== this.#lateServer) server.start()
  }

  /** Servers that can be members only as witnesses. */
  get witnesses(): ReadonlySet<NodeId> {
    return this.options.witnesses ?? NO_SERVERS
  }

  server(id: NodeId): SimulatedServer | undefined {
    return this.#byId.get(id)
  }

  /** Servers that ran at some time. Some may be removed, or not added yet. */
  get started(): readonly SimulatedServer[] {
    return this.servers.filter(({ incarnation }) => incarnation > 0)
  }

  get running(): readonly SimulatedServer[] {
    return this.servers.filter(({ node }) => node !== undefined)
  }

  /** Servers with a readable disk: these can return. */
  get recoverable(): readonly SimulatedServer[] {
    return this.started.filter(({ disk }) => !disk.isCorrupt)
  }

  /** Members that can return, or that run and have not noticed their unreadable disk. */
  get expectedToConverge(): readonly SimulatedServer[] {
    return this.servers.filter(
      ({ id, disk, node }) =>
        this.membership.isMember(id) && (node !== undefined || !disk.isCorrupt),
    )
  }

  /**
   * Whether the cluster keeps a quorum without the disk of `broken`, and after a change, whatever happens to
   * the pending ones. In a cluster with witnesses no full server can be spared: it may be the only one with
   * some acknowledged entries.
   */
  survives({
    change,
    broken,
  }: {
    readonly change?: MembershipChange
    readonly broken?: NodeId
  }): boolean {
    const isFull = broken !== undefined && !this.witnesses.has(broken)
    if (isFull && this.witnesses.size > 0) return false
    const isSound = (id: NodeId): boolean => {
      const disk = this.server(id)?.disk
      if (id === broken || id === this.#lateServer?.id || this.wiped.has(id)) return false
      if (disk?.isCorrupt !== false || this.withoutDatabase.has(id)) return false
      return !this.membership.isForeign(disk.image.identity)
    }
    return this.membership.survives(isSound, this.witnesses, change)
  }

  /** Addresses of servers in the simulated network. */
  addressesOf(ids: readonly NodeId[]): Record<NodeId, string> {
    return Object.fromEntries(ids.map((id) => [id, addressOf(id)]))
  }

  #server(id: NodeId): SimulatedServer {
    const { initialMembers, seed, profile, priorities = {} } = this.options
    const { configure = (options) => options } = this.options
    const isInitialMember = initialMembers.includes(id)
    const clock = new ServerClock(this.clock)
    const deliver = (run: () => void): void => clock.deliver(run)
    const disk = this.#disk(id)
    const random = new Prng(seed, `server ${id}`).next
    const ownMembers = isInitialMember ? initialMembers : []
    const make = (store: ObservedStore, members: readonly NodeId[]) => {
      const nodeOptions = configure({
        id,
        members,
        witnesses: members.filter((member) => this.witnesses.has(member)),
        addresses: this.addressesOf(members),
        priorities: pickKeys(priorities, members),
        ...profile?.options,
        ...(profile?.options.shortcuts &&
          hasOldTiming(seed, id) && { electionTimeout: ELECTION_TIMEOUT }),
        machine: store.machine(profile?.paddingBytes ?? 0),
        storage: disk.open(deliver),
        transport: this.network.join(id, deliver, profile?.options.shortcuts),
        scheduler: clock,
        turnScheduler: clock,
        random,
      })
      // Short enough for the disk stalls that are injected.
      const diskStall = 2 * (nodeOptions.electionTimeout?.[1] ?? 300)
      const options: StoreOptions = { diskStall, log: false, ...nodeOptions }
      const machine = this.options.durable?.(this, id)
      return machine === undefined ? raft(options) : raft({ ...options, machine })
    }
    return new SimulatedServer(
      id,
      clock,
      disk,
      make,
      this.#restartOutsiders(ownMembers),
      ownMembers,
    )
  }

  /**
   * Acts as an operator: after a server has stopped because it belongs to no cluster, restarts it with an
   * empty disk or with its initial members.
   */
  #restartOutsiders(members: readonly NodeId[]): ServerObserver {
    const { observer } = this
    return {
      started: (server) => observer.started(server),
      stepped: (server, step) => observer.stepped(server, step),
      stopped: (server, error) => {
        observer.stopped(server, error)
        const isOutside = error instanceof OutsideCluster
        if (!isOutside && !(error instanceof UnknownMembers)) return
        if (isOutside) server.disk.wipe()
        this.clock.after(RESTART_DELAY_MS, () => server.start(members))
      },
    }
  }

  #disk(id: NodeId): SimulatedDisk {
    const { observer } = this
    const chance = new Prng(this.options.seed, `disk ${id}`)
    const diskObserver: DiskObserver = {
      durable: (what) => observer.durable(disk, what),
      wiped: () => observer.wiped(disk),
      faultStruck: (fault) => observer.diskDamaged(disk, fault),
    }
    const { syncTime, profile } = this.options
    const disk = new SimulatedDisk(
      id,
      this.clock,
      chance,
      diskObserver,
      syncTime,
      profile?.chunkBytes,
    )
    return disk
  }
}

const NO_SERVERS: ReadonlySet<NodeId> = new Set()

/** Virtual ms between two checks while the cluster starts. */
const CHECK_INTERVAL_MS = 20

/** Virtual ms until the operator reacts. */
const RESTART_DELAY_MS = 100

const pickKeys = <T>(of: Readonly<Record<NodeId, T>>, ids: readonly NodeId[]): Record<NodeId, T> =>
  Object.fromEntries(Object.entries(of).filter(([id]) => ids.includes(id)))
