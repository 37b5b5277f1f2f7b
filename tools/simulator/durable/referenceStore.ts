import { lastIndexOf, slice, type Batch } from '../../../lib/protocol/batch.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { msgpack } from '../../../lib/codec.ts'
import { createApplication } from '../../../node/machines/reducer/application.ts'
import { entryResultsOf } from '../../../node/calls/proposals/notifyObservers.ts'
import type { Command, Written } from '../workload/store.ts'
import { afterCommand, afterUpgrade, EMPTY_STORE, type CountedStore } from './simulatedDatabase.ts'

/** A reducer that applies each committed entry once and never crashes. Every database must agree with it. */
export class ReferenceStore {
  /** The store after each effect. */
  readonly #states = [EMPTY_STORE]
  /** Each entry as it was applied, and the number of effects up to it. Entry 1 is first. */
  readonly #entries: { readonly applied: AppliedBatch; readonly effects: number }[] = []
  readonly #application = createApplication<CountedStore, Command, Written, never, never>(
    {
      initial: EMPTY_STORE,
      version: Number.MAX_SAFE_INTEGER,
      clock: true,
      apply: (before, command, { index, term, now, seed }) => {
        const stamp = now === undefined ? undefined : { now, seed: seed! }
        const [after, result] = afterCommand(before, { index, term, command, stamp })
        return [this.#remember(after), result]
      },
      upgrade: (before, version) => this.#remember(afterUpgrade(before, version)),
    },
    msgpack(),
  )

  #remember(state: CountedStore): CountedStore {
    this.#states.push(state)
    return state
  }

  /** Applies the entries of a committed batch that are new. */
  add(batch: Batch): void {
    if (batch.kind === 'withheld' || batch.index > this.#entries.length + 1) return
    for (let index = this.#entries.length + 1; index <= lastIndexOf(batch); index++) {
      const applied = this.#application.apply(slice(batch, index, index))
      this.#entries.push({ applied, effects: this.#states.length - 1 })
    }
  }

  /** The step with results for the entries that a database had already. Perhaps no server has reported them. */
  withAllResults(step: Step): Step {
    const applied = step.applied.map((found) => {
      const { batch, isCovered = false } = found
      return isCovered
        ? { batch, results: this.#applied(batch).flatMap(({ results }) => results) }
        : found
    })
    return { ...step, applied }
  }

  /** Describes how the results of a batch are wrong, those of repeated requests included. */
  compareResults(found: AppliedBatch): string | undefined {
    if (found.isCovered === true) return undefined
    const own = JSON.stringify(entryResultsOf(found))
    const expected = JSON.stringify(this.#applied(found.batch).flatMap(entryResultsOf))
    return own === expected
      ? undefined
      : `has ${own} from entry ${found.batch.index} on, expected ${expected}`
  }

  /** Describes how a database is wrong that should have all entries up to `index`. */
  compareData(data: CountedStore, index: Index): string | undefined {
    const effects = this.#entries[index - 1]?.effects ?? 0
    if (data.effects < effects)
      return `has ${data.effects} of ${effects} effects up to entry ${index}`
    const [own, expected] = [data, this.#states[data.effects]].map(format)
    return own === expected ? undefined : `has ${own}, expected ${expected}`
  }

  #applied(batch: Batch): AppliedBatch[] {
    return this.#entries.slice(batch.index - 1, lastIndexOf(batch)).map(({ applied }) => applied)
  }
}

const format = (data: CountedStore | undefined): string =>
  data === undefined
    ? 'fewer effects'
    : JSON.stringify([data.effects, data.lastCommand, data.version, data.stamps, ...data.contents])
