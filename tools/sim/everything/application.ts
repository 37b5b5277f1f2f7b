import type { Index, Millis, NodeId } from '../../../lib/types.ts'
import { DatabaseFaults } from '../../../testing/simulation/durable/databaseFaults.ts'
import {
  SimulatedDatabase,
  type DurableStore,
} from '../../../testing/simulation/durable/simulatedDatabase.ts'
import type { Prng } from '../../../testing/simulation/profile/prng.ts'
import type { SimulatedCluster } from '../../../testing/simulation/simulatedCluster.ts'
import type { StoreMachine } from '../../../testing/simulation/workload/store.ts'
import { booksOf, type Books } from './books.ts'
import { booksDatabase, booksIn, booksReducer, type Code, type Strike } from './machines.ts'
import type { World } from './world.ts'

/** What the application needs of its stage. */
interface Stage {
  readonly world: World
  readonly chance: Prng
  readonly end: Millis
  readonly hasFaults: boolean
  readonly cluster: SimulatedCluster
  readonly model: { readonly struck: Set<Index> }
  count(kind: string): void
  act(kind: string, details: string): void
}

/** Gives each server that starts the newest release, and knows what its machine really has. */
export class Application {
  /** The release of each server's last start. */
  readonly releases = new Map<NodeId, number>()
  /** Faults that wait for the next command of a server. */
  readonly strikes = new Map<NodeId, Strike>()
  /** The entries that faults have struck in this cluster, and on which server. */
  readonly struck = new Map<Index, NodeId>()
  readonly #databases = new Map<NodeId, SimulatedDatabase>()
  /** What each reducer has last restored, or put into a snapshot or a hash. */
  readonly #restored = new Map<NodeId, Books>()
  readonly #captured = new Map<NodeId, Books>()
  readonly #faults: DatabaseFaults
  readonly #commitDelay: Millis
  readonly #comparesChanges: boolean

  constructor(private readonly stage: Stage) {
    const { chance, end } = stage
    this.#faults = new DatabaseFaults(chance, end, (kind) => stage.count(kind))
    this.#commitDelay = chance.pick([0, 2, 20])
    this.#comparesChanges = chance.is(0.5)
  }

  /** The state of a server right after it has restored a snapshot. */
  restored(id: NodeId): Books {
    return this.#inDatabase(id) ?? this.#restored.get(id) ?? booksOf({})
  }

  /** The state of a quiet server after `verify()`, even if it refuses to say. */
  verified(id: NodeId): Books {
    return this.#inDatabase(id) ?? this.#captured.get(id) ?? booksOf({})
  }

  /** The simulated cluster has the types of its own store, and never looks into a machine. */
  reducer(id: NodeId): StoreMachine {
    const machine = booksReducer(this.#code(id))
    this.#restored.delete(id)
    const observed: typeof machine = {
      ...machine,
      snapshot: (state) => {
        this.#captured.set(id, booksOf(state))
        return machine.snapshot!(state)
      },
      restore: (state, piece) => {
        const next = machine.restore!(state, piece)
        this.#restored.set(id, booksOf(next))
        return next
      },
    }
    return observed as unknown as StoreMachine
  }

  /** Its database may have lost what was not synced. */
  durable(id: NodeId): DurableStore {
    const { chance, cluster } = this.stage
    const database = this.#databases.get(id) ?? new SimulatedDatabase(true)
    this.#databases.set(id, database)
    if (database.losePower(chance.pick([0, 1, chance.next()])) > 0)
      this.stage.count('loseTransactions')
    const perform = this.#faults.perform(cluster, cluster.server(id)!)
    const machine = booksDatabase(this.#code(id), database, perform, this.#comparesChanges)
    return { ...machine, commitDelay: this.#commitDelay } as unknown as DurableStore
  }

  /** Call it while the server is down. */
  loseDatabase(id: NodeId): void {
    this.#databases.delete(id)
  }

  #inDatabase(id: NodeId): Books | undefined {
    const database = this.#databases.get(id)
    return database && booksIn(database.latest)
  }

  #code(id: NodeId): Code {
    const { stage } = this
    const { rules, release } = stage.world
    this.releases.set(id, release)
    const strike: Code['strike'] = (index) => {
      const waiting = this.strikes.get(id)
      if (waiting === undefined || !stage.hasFaults || this.struck.has(index)) return undefined
      this.strikes.delete(id)
      this.struck.set(index, id)
      stage.model.struck.add(index)
      stage.act(waiting, `${id} at entry ${index}`)
      return waiting
    }
    return { rules, release, strike }
  }
}
