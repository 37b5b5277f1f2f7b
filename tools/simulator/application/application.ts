import type { Index, Millis, NodeId } from '../../../lib/protocol/types.ts'
import { DatabaseFaults } from '../durable/databaseFaults.ts'
import { SimulatedDatabase, type DurableStore } from '../durable/simulatedDatabase.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'
import type { StoreMachine } from '../workload/store.ts'
import { booksOf, type Books, type Bug, type Order } from './books.ts'
import {
  booksDatabase,
  booksIn,
  combinedBooks,
  plainBooks,
  type BooksReducer,
  type Code,
} from './machines.ts'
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

/** A fault within one machine: a command has another effect, or the opposite outcome. */
type Strike = 'garbleCommand' | 'flipOutcome'

/** What the code of one incarnation has done. */
export interface Work {
  readonly bug: Bug
  /** The word of each entry that it has run; `undefined` for a failure. */
  readonly words: ReadonlyMap<Index, string | undefined>
}

/** Gives each server that starts its code, and knows what its machine really has. */
export class Application {
  /** The release of each server's last start. */
  readonly releases = new Map<NodeId, number>()
  /** The release that a server starts with once, in place of the newest. */
  readonly rollbacks = new Map<NodeId, number>()
  /** The bug that each server starts with. Default: the first of the world. */
  readonly bugs = new Map<NodeId, Bug>()
  /** The first entry at which two machines, or two incarnations of one, did not do the same. */
  firstSplit: Index = Infinity
  /** The entries that have succeeded on any machine. */
  readonly succeeded = new Set<Index>()
  /** Faults that wait for the next command of a server. */
  readonly strikes = new Map<NodeId, Strike>()
  /** Strikes spare the entries before this one. */
  strikesFrom: Index = 0
  /** The entries that faults have struck in this cluster, and on which server. */
  readonly struck = new Map<Index, NodeId>()
  /** The first word that a machine has made of each entry; `undefined` for a failure. */
  readonly #effects = new Map<Index, string | undefined>()
  readonly #works = new Map<NodeId, Work>()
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

  /** Whether a database may keep its transaction open during the check of its start. */
  get holdsTransactions(): boolean {
    return this.stage.world.rules.isDurable && this.#comparesChanges
  }

  /** The state of a server right after it has restored a snapshot. */
  restored(id: NodeId): Books {
    return this.inDatabase(id) ?? this.#restored.get(id) ?? booksOf({})
  }

  /** The state of a quiet server after `verify()`, even if it refuses to say. */
  verified(id: NodeId): Books {
    return this.inDatabase(id) ?? this.#captured.get(id) ?? booksOf({})
  }

  /** The simulated cluster has the types of its own store, and never looks into a machine. */
  reducer(id: NodeId): StoreMachine {
    const code = this.#code(id)
    const machine: BooksReducer = code.rules.isCombined ? combinedBooks(code) : plainBooks(code)
    this.#restored.delete(id)
    const observed: typeof machine = {
      ...machine,
      // A digest reads the parts, and calls no other function of the whole.
      ...(code.rules.isCombined && {
        fingerprint: (state) => (this.#captured.set(id, booksOf(state)), 0),
      }),
      snapshot: (state) => {
        this.#captured.set(id, booksOf(state))
        // Without this piece, `restore` would never see an empty state.
        return [null, ...(machine.snapshot!(state) as Iterable<unknown>)]
      },
      restore: (state, piece) => {
        const next = piece === null ? state : machine.restore!(state, piece)
        this.#restored.set(id, booksOf(next))
        return next
      },
    }
    return observed as unknown as StoreMachine
  }

  /** Its database may have lost what was not synced. */
  durable(id: NodeId): DurableStore {
    const { chance, cluster, world } = this.stage
    const database = this.#databases.get(id) ?? new SimulatedDatabase(true)
    this.#databases.set(id, database)
    if (world.preset.hasCalmDatabases) {
      database.losePower(1)
      const calm = booksDatabase(this.#code(id), database, (_, run) => run(), this.#comparesChanges)
      return { ...calm, commitDelay: 0 } as unknown as DurableStore
    }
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

  inDatabase(id: NodeId): Books | undefined {
    const database = this.#databases.get(id)
    return database && booksIn(database.latest)
  }

  /** The work of a server's last start. */
  workOf(id: NodeId): Work {
    return this.#works.get(id)!
  }

  hasThrown(id: NodeId, index: Index): boolean {
    const { words } = this.workOf(id)
    return words.has(index) && words.get(index) === undefined
  }

  #code(id: NodeId): Code {
    const { world, model } = this.stage
    const release = this.rollbacks.get(id) ?? world.release
    const bug = this.bugs.get(id) ?? world.bugs[0]!
    const words = new Map<Index, string | undefined>()
    this.rollbacks.delete(id)
    this.releases.set(id, release)
    this.#works.set(id, { bug, words })
    const run: Code['run'] = (index, order, enter) => {
      let word: string | undefined
      try {
        if ((order.risk ?? 1) >= bug.risk) return (word = this.#withStrike(id, index, order, enter))
        model.struck.add(index)
        if (bug.effect === 'changes the result') return (word = enter(order).replace(' ', '? '))
        // The text differs between servers, which must raise no alarm.
        throw new Error(`a bug on ${id}`)
      } finally {
        words.set(index, word)
        if (word !== undefined) this.succeeded.add(index)
        if (!this.#effects.has(index)) this.#effects.set(index, word)
        if (this.#effects.get(index) !== word) this.firstSplit = Math.min(this.firstSplit, index)
      }
    }
    return { rules: world.rules, release, run }
  }

  #withStrike(id: NodeId, index: Index, order: Order, enter: (order: Order) => string): string {
    const { stage } = this
    const strike = index < this.strikesFrom ? undefined : this.strikes.get(id)
    if (strike === undefined || !stage.hasFaults || this.struck.has(index)) return enter(order)
    this.strikes.delete(id)
    this.struck.set(index, id)
    stage.model.struck.add(index)
    stage.act(strike, `${id} at entry ${index}`)
    return strike === 'flipOutcome'
      ? enter({ ...order, isInvalid: !order.isInvalid })
      : enter(order).replace(' ', '! ')
  }
}
