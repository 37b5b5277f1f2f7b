import type { Index } from '../../../lib/protocol/types.ts'
import type { Written } from '../../../lib/results/tracked.ts'
import type { View } from '../../machines/driver.ts'
import { Place } from '../tracking/places.ts'
import { watchReads } from '../tracking/trial.ts'
import type { Reader } from './reader.ts'

/** A failed trial doubles the cost of a run for nothing, so this many runs follow without one. */
const UNTRIED_RUNS = 16

/** Finds the readers that a change wakes, without a look at the others. */
export class Sleepers {
  readonly #root = new Place<Reader>(undefined)
  /** The readers under `undefined` wake at every entry. */
  readonly #byName = new Map<string | undefined, Set<Reader>>()
  /** Readers whose results may also change with the time. */
  readonly #impure = new Set<Reader>()
  #index: Index = 0

  /** Lets a reader sleep until one of the names is written. Without names, that is until the next entry. */
  watchNames(reader: Reader, names: readonly (string | undefined)[] = [undefined]): void {
    reader.watches = names.map((name) => {
      if (!this.#byName.has(name)) this.#byName.set(name, new Set())
      return this.#byName.get(name)!.add(reader)
    })
  }

  /** Notes that a reader which sleeps on names may read more than the state. */
  watchTime(reader: Reader): void {
    reader.watches = [...reader.watches!, this.#impure.add(reader)]
  }

  get watchesTime(): boolean {
    return this.#impure.size > 0
  }

  /** The readers that may read more than the state, and have slept through the entry at `index`. */
  overdue(index: Index): Reader[] {
    return [...this.#impure].filter((reader) => reader.index < index)
  }

  /** Lets a reader sleep until something changes that `read` reads of the state. Returns false if it cannot. */
  watchReads(reader: Reader, read: (state: unknown) => unknown, result: unknown): boolean {
    if (reader.untriedRuns-- > 0) return false
    reader.watches = watchReads(this.#root, reader, read, result)
    reader.untriedRuns = reader.watches === undefined ? UNTRIED_RUNS : 0
    return reader.watches !== undefined
  }

  delete(reader: Reader): void {
    for (const watch of reader.watches ?? []) watch.delete(reader)
    reader.watches = undefined
  }

  /** Returns the readers whose results may differ in this view. The caller must delete them. */
  advance({ index, state }: View, written: Written): Set<Reader> {
    const woken = new Set<Reader>()
    this.#root.advance(state, woken)
    if (index === this.#index) return woken
    for (const [name, readers] of this.#byName) {
      if (readers.size === 0) this.#byName.delete(name)
      else if (name === undefined || (written.get(name) ?? 0) > this.#index)
        for (const reader of readers) woken.add(reader)
    }
    this.#index = index
    return woken
  }
}
