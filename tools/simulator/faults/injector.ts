import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { swapServers } from './swapServers.ts'
import type { TargetLeader, DiskFault, Fault, FaultEvent } from './faults.ts'
import { isSafeMemberList } from '../members/memberLists.ts'
import type { SimulatedServer } from '../simulatedServer.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'

/** Receives events of the injector. */
export interface FaultObserver {
  /** A fault was injected, whether or not it had an effect. */
  injected(event: FaultEvent): void
  /** A fault of this kind had an effect. */
  countEffect(kind: string): void
  /** The current leader, as far as observers know. */
  leader(): NodeId | undefined
}

/** Virtual ms until a resumed server has received its waiting messages. */
const WAKE_UP_MS = 1

/** Injects faults into a cluster, except those that would destroy its quorum for good. */
export class Injector {
  /** Servers that were hit by faults aimed at the leader, by number of the fault. */
  readonly #targets = new Map<number, NodeId>()

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly observer: FaultObserver,
  ) {}

  inject(scheduled: Fault & { readonly aim?: TargetLeader }): void {
    const fault = this.#retarget(scheduled)
    if (isPermanent(fault) && !this.#canBreak(fault.id)) return
    const at: Millis = this.cluster.clock.now()
    this.observer.injected({ ...fault, at })
    this.#inject(fault)
  }

  #retarget({ aim, ...fault }: Fault & { readonly aim?: TargetLeader }): Fault {
    if (aim === undefined) return fault
    const { as, number } = aim
    const target = this.#targets.get(number) ?? this.observer.leader() ?? as
    this.#targets.set(number, target)
    return swapServers(fault, as, target)
  }

  /** Ends all faults and restarts the servers, except those whose disk cannot be read. */
  heal(): void {
    const { clock, network, servers, recoverable } = this.cluster
    network.inject({ type: 'heal' })
    for (const type of ['lose', 'duplicate', 'reorder'] as const) network.inject({ type, rate: 0 })
    network.inject({ type: 'delay', ms: 0 })
    network.inject({ type: 'echo', rate: 0, ms: 0 })
    network.releaseAll()
    for (const server of servers) {
      server.disk.repair()
      server.clock.drift(1)
      server.clock.resume()
    }
    // A resumed server may first learn that its disk has failed. Only then is it known which servers are
    // down.
    clock.runUntil(clock.now() + WAKE_UP_MS)
    for (const server of recoverable) server.start()
  }

  #inject(fault: Fault): void {
    switch (fault.type) {
      case 'lose':
      case 'duplicate':
      case 'reorder':
      case 'delay':
      case 'echo':
      case 'hold':
      case 'release':
      case 'heal':
        return this.cluster.network.inject(fault)
      case 'cut':
      case 'partition':
      case 'bridge':
      case 'ring':
        this.observer.countEffect(fault.type)
        return this.cluster.network.inject(fault)
      default: {
        const server = this.cluster.server(fault.id)
        if (server !== undefined) this.#injectServerFault(server, fault)
      }
    }
  }

  #injectServerFault(server: SimulatedServer, fault: Extract<Fault, { id: NodeId }>): void {
    switch (fault.type) {
      case 'restart':
        // Servers that never ran start only when a change adds them.
        if (server.incarnation === 0) return
        if (server.node === undefined) this.observer.countEffect('restart')
        return server.start(this.#membersFor(server, fault.members))
      case 'resume':
        return server.clock.resume()
      case 'jump':
        this.observer.countEffect(fault.type)
        return server.clock.jump(fault.ms)
      case 'drift':
        if (fault.rate !== 1) this.observer.countEffect(fault.type)
        return server.clock.drift(fault.rate)
      case 'pause':
        if (server.node === undefined || server.clock.isPaused) return
        this.observer.countEffect(fault.type)
        return server.clock.pause()
      case 'crash':
        return this.#crash(server, fault.type, 1)
      default:
        return this.#injectDiskFault(server, fault)
    }
  }

  /** The members to start the server with; `undefined` keeps its current option. */
  #membersFor(
    { id, disk }: SimulatedServer,
    list: readonly NodeId[] = [],
  ): readonly NodeId[] | undefined {
    const { options, witnesses } = this.cluster
    const { initialMembers } = options
    const belongs = disk.image.identity?.isConfirmed === true
    // A shorter list could have too many witnesses.
    if (witnesses.size > 0 || !initialMembers.includes(id)) return undefined
    if (!isSafeMemberList(list, initialMembers, belongs)) return undefined
    this.observer.countEffect('otherList')
    return list
  }

  #injectDiskFault(server: SimulatedServer, fault: DiskFault): void {
    const { disk } = server
    switch (fault.type) {
      case 'slowDisk':
        if (fault.ms > 0) this.observer.countEffect(fault.type)
        return disk.slow(fault.ms)
      case 'stallDisk':
      case 'unstallDisk':
        if (fault.type === 'stallDisk') this.observer.countEffect(fault.type)
        return disk.stall(fault.type === 'stallDisk')
      case 'failFsync':
        return disk.failNextSync(fault.keep)
      case 'fillDisk':
      case 'freeDisk':
        return disk.fill(fault.type === 'fillDisk')
      case 'runShort':
      case 'makeRoom':
        if (fault.type === 'runShort' && server.node !== undefined)
          this.observer.countEffect(fault.type)
        return disk.setSpaceShort(fault.type === 'runShort')
      case 'tearWrite':
        return disk.duringSync(() => this.#crash(server, fault.type, fault.keep))
      case 'loseWrites':
        return disk.duringSync(() => this.#crash(server, fault.type, 0))
      case 'tearSnapshot':
        return disk.duringChunk(() => this.#crash(server, fault.type, fault.keep), fault.isEnd)
      case 'garbleChunk':
        return disk.corruptNextChunk()
      case 'flipSnapshot':
        return disk.flipSnapshot() ? this.observer.countEffect(fault.type) : undefined
      case 'flipBit':
        this.observer.countEffect(fault.type)
        server.crash(1)
        return disk.flipBit()
      case 'wipeDisk':
        this.observer.countEffect(fault.type)
        this.cluster.wiped.add(server.id)
        server.crash(0)
        return disk.wipe()
    }
  }

  #crash(server: SimulatedServer, kind: string, keep: number): void {
    if (server.node === undefined) return
    this.observer.countEffect(kind)
    server.crash(keep)
  }

  /** Whether the disk is intact, and the other servers are a quorum without it. */
  #canBreak(id: NodeId): boolean {
    const server = this.cluster.server(id)
    if (server?.disk.isCorrupt !== false || server.incarnation === 0) return false
    return this.cluster.survives({ broken: id })
  }
}

type PermanentFault = Extract<Fault, { type: 'flipBit' | 'flipSnapshot' | 'wipeDisk' }>

const isPermanent = (fault: Fault): fault is PermanentFault =>
  fault.type === 'flipBit' || fault.type === 'flipSnapshot' || fault.type === 'wipeDisk'
