import { noop } from 'rxjs'
import type { State } from '../../../lib/state.ts'
import type { Step } from '../../../lib/turn.ts'
import type { Index, Millis, NodeId } from '../../../lib/types.ts'
import { versionIn } from '../../../lib/entries/upgrades.ts'
import type { CheckerFactory } from '../../checkers/observation.ts'
import { snapshotsCoverCommitted } from '../../checkers/snapshots/snapshotsCoverCommitted.ts'
import { waitUntilComplete } from '../awaitConvergence.ts'
import { DeadlineMonitor } from '../deadlineMonitor.ts'
import { DurableRun } from '../durable/durableRun.ts'
import { chaosSchedule, scheduled } from '../faults/chaos.ts'
import { Injector } from '../faults/injector.ts'
import { AdminWorkload } from '../members/adminWorkload.ts'
import { MembershipTracker } from '../members/membershipTracker.ts'
import { Prng } from '../profile/prng.ts'
import { messageOf, SimulationRecorder } from '../recorder.ts'
import { SimulatedCluster } from '../simulatedCluster.ts'
import type { StoreNode } from '../workload/store.ts'
import { Ledger, LIST } from './ledger.ts'
import { MAILER, Subscribers, type SubscriberContext } from './subscribers.ts'

interface Options {
  readonly seed: number
  readonly nodes: number
  readonly duration: Millis
  readonly trace?: boolean
}

const SPARE = 'z'
const MAX_EVENTS_PER_MS = 100

/** Calls fail often during faults. The checkers judge the streams. */
const IGNORE = { applied: noop, failed: noop, error: noop }

/** A cluster with short logs and the usual faults, whose servers have slow and throwing subscribers. */
export class SubscriberRun implements SubscriberContext {
  readonly ledger = new Ledger()
  readonly mailed = new Set<Index>()
  readonly chance: Prng
  readonly isDurable: boolean
  readonly recorder: SimulationRecorder
  readonly cluster: SimulatedCluster
  hadUrgentSnapshot = false
  readonly #subscribers: ReadonlyMap<NodeId, Subscribers>
  readonly #states = new Map<NodeId, State>()
  #words = 0

  constructor(private readonly options: Options) {
    const { seed, nodes, duration, trace = false } = options
    const chance = (this.chance = new Prng(seed, 'subscribers'))
    const membership = new MembershipTracker()
    const databases = new DurableRun(seed, duration, (kind) => this.recorder.countEffect(kind))
    const engine = {
      electionTimeout: [80, 130],
      heartbeat: 40,
      snapshotEntries: chance.whole(4, 20),
      snapshotTailBytes: chance.pick([0, 0, 500]),
    } as const
    this.isDurable = chance.is(0.4)
    this.recorder = new SimulationRecorder(
      () => this.cluster.clock.now(),
      membership,
      [this.#watch, snapshotsCoverCommitted],
      trace,
    )
    this.cluster = new SimulatedCluster(
      {
        seed,
        initialMembers: [...'abcdefghi'].slice(0, nodes),
        spares: [SPARE],
        configure: (given) => ({ ...given, ...engine, machine: this.ledger.reducer() }),
        durable: this.isDurable
          ? (...server) => this.ledger.durable(databases.machine(...server))
          : undefined,
      },
      membership,
      this.recorder,
    )
    this.#subscribers = new Map(
      this.cluster.servers.map((server) => [server.id, new Subscribers(server, this)]),
    )
  }

  get hasFaults(): boolean {
    return this.cluster.clock.now() < this.options.duration
  }

  run(): this {
    const { cluster, recorder } = this
    try {
      this.#runWithFaults()
      const missing = waitUntilComplete({ cluster, recorder }, () => this.#missing())
      if (recorder.violations.length === 0)
        for (const what of missing) recorder.violate('streams catch up', what)
    } catch (error) {
      recorder.violate('engine', `threw ${messageOf(error)}`)
    }
    return this
  }

  #runWithFaults(): void {
    const { cluster, recorder, chance } = this
    const { seed, duration } = this.options
    const ids = cluster.options.initialMembers
    const injector = new Injector(cluster, recorder)
    const faults = chaosSchedule(seed, { ids, duration, every: 400, longest: 300, early: 0 })
    scheduled(faults, cluster.clock).subscribe((fault) => injector.inject(fault))
    new AdminWorkload(cluster, recorder, new DeadlineMonitor(noop), duration, {
      changes: 600,
      transfers: 400,
    })
    this.#repeat(120, () => this.#atLeader((node) => this.#write(node)))
    this.#repeat(900, () => this.#restart())
    if (!this.isDurable) this.#repeat(2_000, () => this.#atLeader((node) => this.#upgrade(node)))
    if (chance.is(0.25))
      this.#repeat(300, () => this.#atLeader((node) => node.snapshot().subscribe(IGNORE)))
    cluster.clock.limit(MAX_EVENTS_PER_MS * (duration + 1_000))
    cluster.startInitialMembers()
    cluster.clock.runUntil(duration)
    injector.heal()
  }

  readonly #watch: CheckerFactory = () => ({
    name: 'subscribers',
    observe: (seen) => {
      if (seen.type === 'step') this.#onStep(seen.id, seen.step)
      if (seen.type === 'started')
        this.#subscribers.get(seen.id)!.start(this.cluster.server(seen.id)!.node!)
    },
  })

  #onStep(id: NodeId, { state, committed }: Step): void {
    this.#states.set(id, state)
    this.hadUrgentSnapshot ||= state.snapshots.waiting.length > 0 || state.disk.isFull
    const upgrade = committed.find((batch) => versionIn(batch) === 1)
    if (upgrade) this.ledger.upgradedAt = Math.min(this.ledger.upgradedAt, upgrade.index)
  }

  #repeat(longestPause: Millis, act: () => void): void {
    this.cluster.clock.after(this.chance.between(0, longestPause), () => {
      if (!this.hasFaults) return
      act()
      this.#repeat(longestPause, act)
    })
  }

  /** Waits until the consumer exists: it owes nothing for earlier commands. */
  #atLeader(act: (node: StoreNode) => void): void {
    const { node, clock } = this.cluster.server(this.recorder.leader() ?? '') ?? {}
    if (node === undefined) return
    const hasBegun =
      this.#words > 0 || (node.consumers()[MAILER] ?? 0) >= Math.max(1, this.recorder.commits)
    if (hasBegun) clock!.deliver(() => act(node))
  }

  #write(node: StoreNode): void {
    const { chance } = this
    const attempts = chance.whole(0, 2)
    for (let left = chance.whole(1, 3); left > 0; left--) {
      const value = `${chance.is(0.2) ? '!' : 'w'}${this.#words++}`
      const command = { type: 'append', key: LIST, value } as const
      const proposal$ = node.propose(command, { timeout: 300 })
      this.recorder.operations++
      if (attempts === 0) node.submit(command, IGNORE)
      for (let i = 0; i < attempts; i++) proposal$.subscribe(IGNORE)
    }
  }

  #restart(): void {
    const server = this.chance.pick(this.cluster.started)
    this.recorder.countEffect('restart')
    server.crash(this.chance.next())
    server.start()
  }

  #upgrade(node: StoreNode): void {
    this.ledger.version = 1
    node.upgrade(1, { timeout: 300, force: true }).subscribe(IGNORE)
  }

  /** What has yet to happen after the faults. */
  #missing(): readonly string[] {
    const { ledger, mailed, recorder } = this
    const leader = recorder.leader()
    if (leader === undefined) return ['no server leads']
    const { lastIndex } = this.#states.get(leader)!.log
    const list = ledger.listAt(lastIndex)
    const { isBehind } = this.#subscribers.get(leader)!
    const unmailed = isBehind ? [] : ledger.successes.filter((index) => !mailed.has(index))
    const ofServers = this.cluster.expectedToConverge.flatMap(({ id }) => {
      const { projection, view } = this.#subscribers.get(id)!
      if (recorder.appliedIndex(id) !== lastIndex) return `the log of ${id} does not come to rest`
      if (projection.list !== list)
        return `the projection of ${id} is "${projection.list}", expected "${list}"`
      if (view !== list) return `the live view of ${id} is "${view}", expected "${list}"`
      return this.#states.get(id)!.snapshots.writing && !isBehind
        ? `the snapshot of ${id} still waits`
        : []
    })
    return [...unmailed.map((index) => `the consumer has not handled entry ${index}`), ...ofServers]
  }
}
