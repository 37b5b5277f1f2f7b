import { fullVoters } from '../../../lib/protocol/members.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { CheckerFactory } from '../checkers/observation.ts'
import { snapshotBytesMatch } from '../checkers/snapshots/snapshotBytesMatch.ts'
import { snapshotMatchesReplay } from '../checkers/snapshots/snapshotMatchesReplay.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'
import { DatabaseFaults } from './databaseFaults.ts'
import { ReferenceStore } from './referenceStore.ts'
import { SimulatedDatabase, type DurableStore } from './simulatedDatabase.ts'

/** The longest time between two upgrades. */
const UPGRADE_MS = 1_000

const VERSION_HASHES = Array.from({ length: 100 }, (_, i) => String(i))

/** Gives the servers of a simulation durable machines, with faults of their own, and checks their databases. */
export class DurableRun {
  readonly #databases = new Map<NodeId, SimulatedDatabase>()
  readonly #reference = new ReferenceStore()
  readonly #chance: Prng
  readonly #faults: DatabaseFaults
  readonly #commitDelay: Millis
  /** Every second run has stamps and hashes, and may lose one database. */
  readonly #hasHashes: boolean
  #mayLoseDatabase: boolean
  /** The voters with a state, as the latest leader knows them. */
  #voters: readonly NodeId[] = []
  #version = 1

  constructor(
    seed: number,
    /** When the faults end. */
    private readonly end: Millis,
    private readonly countEffect: (kind: string) => void,
  ) {
    const chance = (this.#chance = new Prng(seed, 'databases'))
    this.#faults = new DatabaseFaults(chance, end, countEffect)
    this.#commitDelay = chance.pick([0, 2, 20])
    this.#hasHashes = this.#mayLoseDatabase = seed % 2 === 1
  }

  /** Returns the machine of a server that starts. Its database may have lost what was not synced. */
  readonly machine = (cluster: SimulatedCluster, id: NodeId): DurableStore => {
    const server = cluster.server(id)!
    this.#loseDatabase(id)
    const database = this.#databases.get(id) ?? new SimulatedDatabase()
    this.#databases.set(id, database)
    const keep = this.#chance.pick([0, 1, this.#chance.next()])
    if (database.losePower(keep) > 0) this.countEffect('loseTransactions')
    if (database.data.lastCommand > server.disk.image.lastIndex)
      this.countEffect('logBehindDatabase')
    const machine = {
      ...database.machine(this.#faults.perform(cluster, server)),
      commitDelay: this.#commitDelay,
      ...(this.#hasHashes && {
        clock: true,
        versionHashes: VERSION_HASHES,
        changes: () => database.latest.stamps - database.data.stamps,
      }),
    }
    return Object.defineProperty(machine, 'version', { get: () => this.#version })
  }

  #loseDatabase(id: NodeId): void {
    const hasSource = this.#voters.length > 2
    if (!this.#mayLoseDatabase || !hasSource || !this.#databases.get(id)?.data.lastCommand) return
    this.#mayLoseDatabase = false
    this.#databases.delete(id)
    this.countEffect('loseDatabase')
  }

  /** From time to time, gives all servers a new version, and asks each to upgrade. They never announce it, hence `force`. */
  scheduleUpgrades(cluster: SimulatedCluster): void {
    cluster.clock.after(this.#chance.between(0, UPGRADE_MS), () => {
      if (cluster.clock.now() >= this.end) return
      this.#version = Math.min(this.#version + this.#chance.whole(0, 2), VERSION_HASHES.length)
      for (const { node, clock } of cluster.running) {
        clock.deliver(() =>
          node!.upgrade(undefined, { force: true }).subscribe({ error: () => undefined }),
        )
      }
      this.scheduleUpgrades(cluster)
    })
  }

  /** Adapts the checkers to durable machines. One for the databases replaces those for a reducer's snapshots. */
  checkers(factories: readonly CheckerFactory[]): readonly CheckerFactory[] {
    const adapt =
      (make: CheckerFactory): CheckerFactory =>
      (violate) => {
        const checker = make(violate)
        return {
          name: checker.name,
          observe: (seen) => {
            const lacksResults =
              seen.type === 'step' && seen.step.applied.some(({ isCovered }) => isCovered === true)
            checker.observe(
              lacksResults ? { ...seen, step: this.#reference.withAllResults(seen.step) } : seen,
            )
          },
        }
      }
    const others = factories.filter(
      (make) => make !== snapshotBytesMatch && make !== snapshotMatchesReplay,
    )
    return [this.#databaseMatchesReplay, ...others.map(adapt)]
  }

  readonly #databaseMatchesReplay: CheckerFactory = (violate) => ({
    name: 'database matches replay',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { committed, applied, events, state } = seen.step
      if (state.role.type === 'leader') this.#voters = fullVoters(state.members)
      if (events.some(({ type }) => type === 'stateLost')) this.countEffect('fetchDatabase')
      if (state.comparison.difference) violate(`${seen.id} claims to differ`)
      for (const batch of committed) this.#reference.add(batch)
      const hasChanged = applied.length > 0 || events.some(({ type }) => type === 'pieceRestored')
      if (!hasChanged || state.disk.hasWithheldEntries) return
      const { data, latest } = this.#databases.get(seen.id)!
      const differences = [
        ...applied.map((batch) => this.#reference.compareResults(batch)),
        this.#reference.compareData(this.#commitDelay > 0 ? latest : data, state.appliedIndex),
      ]
      for (const difference of differences)
        if (difference !== undefined) violate(`${seen.id} ${difference}`)
    },
  })
}
