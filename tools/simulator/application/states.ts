import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import { contextOf } from '../../../node/streams/contexts.ts'
import type { Applied } from '../../../lib/types/node.ts'
import type { FollowedCommit } from '../../../lib/types/streams.ts'
import {
  indexOf,
  LAST_RELEASE,
  lastIndexIn,
  PARTS,
  wordsIn,
  type Books,
  type Command,
  type Part,
} from './books.ts'
import { Differences } from './differences.ts'
import { combinedBooks, soundCode, type BooksReducer } from './machines.ts'
import { Outcomes } from './outcomes.ts'
import type { Stage } from './stage.ts'

const RECHECK_MS = 5

/** How new a state has to be. */
type Age = { readonly at: Index } | { readonly atLeast: Index }

const lastEntryOf = (books: Partial<Books>): Index =>
  Math.max(0, ...Object.values(books).map(lastIndexIn))

/** Compares every state and result with the model. They may differ only where a fault has struck a machine. */
export class States {
  /** The struck entries whose effect a snapshot has carried to another server. */
  readonly spread = new Set<Index>()
  readonly outcomes: Outcomes
  readonly #differences: Differences
  readonly #reducer: BooksReducer
  /** The last entry that a database has had when a server opened or received it. */
  #lastStored: Index = 0

  constructor(private readonly stage: Stage) {
    this.#differences = new Differences(stage)
    this.outcomes = new Outcomes(stage)
    this.#reducer = combinedBooks(soundCode(stage.world.rules, LAST_RELEASE))
    stage.step$.subscribe(({ id, step }) => this.#onStep(id, step))
  }

  /** Checks a state that a server gives to the application. */
  served(id: NodeId, what: string, books: Partial<Books>, age: Age): void {
    // A machine can apply an entry before the model gets the step that commits it.
    this.stage.cluster.clock.after(0, () =>
      this.#whenModelHas(books, () => {
        const wrong = this.check(id, what, books, age).filter((index) => !this.spread.has(index))
        this.#differences.checkUnknown(id, what, wrong)
      }),
    )
    this.#differences.checkSilent(id, what)
  }

  /** Checks a commit of `follow` or `consume`. The application's reducer must make the same word of it again. */
  servedCommit(id: NodeId, what: string, commit: FollowedCommit<Command>): void {
    const { index, ok, command } = commit
    this.#differences.checkSilent(id, `a commit to ${what}`)
    const repeat = () => this.#reducer.apply({}, command, contextOf(commit))[1]
    const isRepeatable = ok && this.stage.model.commitAt(index)?.word !== undefined
    this.checkOutcome(id, what, index, ok, isRepeatable ? repeat() : undefined)
  }

  /** Returns the struck entries at which the state differs. */
  check(id: NodeId, what: string, books: Partial<Books>, age: Age): readonly Index[] {
    const { model } = this.stage
    const last = 'at' in age ? age.at : Math.max(age.atLeast, lastEntryOf(books))
    return PARTS.filter((part) => part in books).flatMap((part) => {
      const differences = model.differences(part, books[part]!, last)
      const wrong = differences.find((index) => !model.struck.has(index))
      this.stage.demand(
        wrong === undefined,
        'state follows from the log',
        () =>
          `${what} of ${id}, up to entry ${last}, ${this.#describe(part, books[part]!, wrong!)}`,
      )
      return differences
    })
  }

  /** Checks the outcome of a command, and its word if it has one. */
  checkOutcome(id: NodeId, what: string, index: Index, ok: boolean, word?: string): void {
    const { model } = this.stage
    const commit = model.commitAt(index)
    const isRight = ok === (commit?.word !== undefined) && (word ?? commit?.word) === commit?.word
    this.stage.demand(
      commit !== undefined && (isRight || model.struck.has(index)),
      'results follow from the log',
      () =>
        `${what} of ${id} has ${ok ? `"${word ?? 'a success'}"` : 'a failure'} at entry ${index}, ` +
        `expected ${commit === undefined ? 'no command' : (commit.word ?? 'a failure')}`,
    )
  }

  #describe(part: Part, text: string, index: Index): string {
    const own = wordsIn(text).filter((word) => indexOf(word) === index)
    return `has "${own.join('')}" in ${part}, expected "${this.stage.model.wordsAt(part, index)}"`
  }

  #onStep(id: NodeId, { events }: Step): void {
    for (const event of events) {
      if (event.type === 'pieceRestored' && event.isLast)
        this.#onRestored(
          id,
          this.stage.application.restored(id),
          event.index,
          event.outcomes?.failed,
        )
      if (event.type !== 'applied') continue
      for (const { results } of event.batches)
        for (const result of results) this.#onApplied(id, result as Applied<Command, string>)
    }
  }

  #onRestored(id: NodeId, books: Books, index: Index, failed: readonly Index[] = []): void {
    if (this.stage.world.rules.isDurable)
      this.#lastStored = Math.max(this.#lastStored, lastEntryOf(books))
    this.#whenModelHas(books, () => this.#checkSnapshot(id, books, index, failed))
  }

  /** A database that fails stops its server before the model gets the step that commits its last entries. */
  #whenModelHas(books: Partial<Books>, check: () => void): void {
    const { cluster, model } = this.stage
    const last = lastEntryOf(books)
    if (model.last < last && last <= this.#lastStored)
      cluster.clock.after(RECHECK_MS, () => this.#whenModelHas(books, check))
    else check()
  }

  #checkSnapshot(id: NodeId, books: Books, index: Index, failed: readonly Index[]): void {
    const { application, model, world } = this.stage
    // A database may be ahead of its snapshot.
    const age = world.rules.isDurable ? { atLeast: index } : { at: index }
    const wrong = this.check(id, 'the snapshot', books, age)
    // A command that has failed leaves no word, so only the outcomes show it at the end of a database.
    const flipped = failed.filter(
      (at) => application.struck.has(at) && model.commitAt(at)?.word !== undefined,
    )
    for (const struck of [...wrong, ...flipped])
      if (application.struck.get(struck) !== id) this.spread.add(struck)
  }

  #onApplied(id: NodeId, applied: Applied<Command, string>): void {
    const { index, ok } = applied
    this.checkOutcome(id, 'the machine', index, ok, applied.ok ? applied.result : undefined)
  }
}
