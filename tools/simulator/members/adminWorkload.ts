import { ChangeRefused, TransferFailed } from '../../../lib/protocol/errors.ts'
import type { Members, Millis, NodeId, MembershipChange } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { messageOf, type SimulationRecorder } from '../recorder.ts'
import { randomChange } from './membershipGenerator.ts'
import type { DeadlineMonitor } from '../deadlineMonitor.ts'
import type { SimulatedServer } from '../simulatedServer.ts'
import { invalidWitnessChange, withValidRoles } from './witnesses.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'

/** Options for membership changes and leadership transfers during a simulation. */
export interface Administration {
  /**
   * Average time between two membership changes, in virtual ms; `Infinity` for none. Default: random, 300 to
   * 10,000.
   */
  readonly changes?: Millis
  /**
   * Average time between two leadership transfers, in virtual ms; `Infinity` for none. Default: random, 300
   * to 10,000.
   */
  readonly transfers?: Millis
}

/** Probability and longest delay of shutting down a removed server. The others keep running. */
const SHUTDOWN_PROBABILITY = 0.5
const SHUTDOWN_DELAY_MS = 3_000

/** Probability of sending a change to the leader instead of to any server. */
const ASK_LEADER_PROBABILITY = 0.85

/** Probability of a change that breaks a rule for witnesses, in clusters that have some. */
const INVALID_CHANGE_PROBABILITY = 0.1

/** Number of changes that may be pending at the same time, so that some find unexpected members. */
const MAX_CONCURRENT_CHANGES = 3

/** Changes members and transfers the leadership until `end`. Several operations can compete. */
export class AdminWorkload {
  /** Number of operations without a response. */
  pending = 0
  #changes = 0
  readonly #chance: Prng
  readonly #invalidChance: Prng

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly recorder: SimulationRecorder,
    private readonly deadlines: DeadlineMonitor,
    private readonly end: Millis,
    administration: Administration,
  ) {
    this.#chance = new Prng(cluster.options.seed, 'administration')
    this.#invalidChance = new Prng(cluster.options.seed, 'refused plans')
    const drawn = (): Millis => 300 * 33 ** this.#chance.next()
    const { changes = drawn(), transfers = drawn() } = administration
    this.#repeat(changes, () => this.changeAtRandom())
    this.#repeat(transfers, () => this.transfer(this.#randomVoter(), () => undefined))
  }

  /** Requests a membership change. Calls `done` with the reason if it is refused, otherwise with `undefined`. */
  change(change: MembershipChange, done: (refused: string | undefined) => void): void {
    const server = this.#pickServer()
    const { voters = [], learners = [], witnesses = [] } = change
    const added = [...voters, ...learners, ...witnesses]
    for (const id of added) this.#startServer(id)
    if (server?.node === undefined) return done('no server is up')
    const decided = this.cluster.membership.addChange(change)
    this.pending++
    this.recorder.administered(`requests ${JSON.stringify(change)} from ${server.id}`)
    const finish = (refused?: string): void => {
      decided()
      this.pending--
      this.recorder.administered(`result of ${JSON.stringify(change)}: ${refused ?? 'done'}`)
      if (refused === undefined) for (const id of change.remove ?? []) this.#scheduleShutdown(id)
      done(refused)
    }
    const { node } = server
    this.#deliver(server, finish, () =>
      node.change({ ...change, addresses: this.cluster.addressesOf(added) }).subscribe({
        error: (error: unknown) => finish(reasonOf(error)),
        complete: () => finish(),
      }),
    )
  }

  /** Requests a leadership transfer, to a certain server or to any that qualifies. */
  transfer(to: NodeId | undefined, done: (leader: NodeId | undefined) => void): void {
    const server = this.#pickServer()
    if (server?.node === undefined) return done(undefined)
    const { node, id, clock } = server
    this.pending++
    this.recorder.administered(`requests a transfer from ${id} to ${to ?? 'any server'}`)
    let onResponse: (() => void) | undefined
    const finish = (leader: NodeId | undefined, refused?: string): void => {
      onResponse?.()
      this.pending--
      this.recorder.administered(`result of the transfer by ${id}: ${leader ?? refused ?? 'none'}`)
      done(leader)
    }
    this.#deliver(
      server,
      (refused) => finish(undefined, refused),
      () => {
        const { electionTimeout, grace } = this.cluster.membership
        const within = 2 * electionTimeout + grace
        onResponse = this.deadlines.expect(`the transfer by ${id}`, clock, within)
        node.transfer(to).subscribe({
          next: (leader) => finish(leader),
          error: (error: unknown) => finish(undefined, reasonOf(error)),
        })
      },
    )
  }

  /** A paused server receives the request when it resumes, and never if it crashes first. */
  #deliver(server: SimulatedServer, fail: (why: string) => void, act: () => void): void {
    const { incarnation } = server
    server.clock.deliver(
      () =>
        server.incarnation === incarnation && server.node !== undefined
          ? act()
          : fail('the server is down'),
      () => fail('the server crashed'),
    )
  }

  /** Requests a change that the cluster survives, or none. */
  changeAtRandom(): void {
    const { members } = this.cluster.membership
    if (members === undefined || this.#changes === MAX_CONCURRENT_CHANGES) return
    const refused = this.#invalidChange(members)
    const change = refused ?? this.#randomChange(members)
    if (refused === undefined && !this.cluster.survives({ change })) return
    this.#changes++
    this.change(change, () => this.#changes--)
  }

  #randomChange(members: Members): MembershipChange {
    const change = randomChange(this.#chance, members, this.#candidates())
    return withValidRoles(change, this.cluster.witnesses)
  }

  /** In clusters with witnesses, sometimes returns a change that has to be refused. */
  #invalidChange(members: Members): MembershipChange | undefined {
    const breaksRules =
      this.cluster.witnesses.size > 0 && this.#invalidChance.is(INVALID_CHANGE_PROBABILITY)
    return breaksRules ? invalidWitnessChange(this.#invalidChance, members) : undefined
  }

  #candidates(): { available: NodeId[]; broken: NodeId[] } {
    const { servers, membership } = this.cluster
    const outsiders = servers.filter(({ id, disk }) => !membership.isMember(id) && !disk.isCorrupt)
    const isNew = ({ incarnation }: SimulatedServer): boolean => incarnation === 0
    const isReturning = this.#chance.is(0.3)
    return {
      available: outsiders.filter((server) => isNew(server) || isReturning).map(({ id }) => id),
      broken: servers
        .filter(({ id, disk }) => membership.isMember(id) && disk.isCorrupt)
        .map(({ id }) => id),
    }
  }

  /** Starts a server that a change will add, possibly after the change. */
  #startServer(id: NodeId): void {
    const server = this.cluster.server(id)
    if (server === undefined) return
    const start = (): void => this.cluster.start(server)
    if (this.#chance.is(0.7)) start()
    else this.cluster.clock.after(this.#chance.between(0, 500), start)
  }

  #scheduleShutdown(id: NodeId): void {
    const { clock, membership } = this.cluster
    if (!this.#chance.is(SHUTDOWN_PROBABILITY)) return
    clock.after(this.#chance.between(0, SHUTDOWN_DELAY_MS), () => {
      if (!membership.isMember(id) && clock.now() < this.end) this.cluster.server(id)?.crash(1)
    })
  }

  #pickServer(): SimulatedServer | undefined {
    const leader = this.cluster.server(this.recorder.leader() ?? '')
    if (leader !== undefined && this.#chance.is(ASK_LEADER_PROBABILITY)) return leader
    return this.#chance.pick(this.cluster.running)
  }

  #randomVoter(): NodeId | undefined {
    const { voters = [] } = this.cluster.membership.members ?? {}
    return voters.length === 0 || this.#chance.is(0.3) ? undefined : this.#chance.pick(voters)
  }

  #repeat(every: Millis, act: () => void): void {
    const { clock } = this.cluster
    if (every === Infinity) return
    const again = (): void => {
      const pause = -Math.log(1 - this.#chance.next()) * every
      if (clock.now() + pause >= this.end) return
      clock.after(pause, () => {
        act()
        again()
      })
    }
    again()
  }
}

const reasonOf = (error: unknown): string =>
  error instanceof ChangeRefused || error instanceof TransferFailed
    ? error.reason
    : messageOf(error)
