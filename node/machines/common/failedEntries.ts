import type { Index } from '../../../lib/protocol/types.ts'

/** The failed entries in a snapshot: do not rename the fields. */
export interface FailedEntriesPiece {
  readonly base: Index
  /** Ascending. Each range has two: its first entry, and the one after its last. */
  readonly bounds: readonly Index[]
}

/** For data of version 0.2 and earlier, which does not say what failed. */
export const UNKNOWN_FAILURES: FailedEntriesPiece = { base: Infinity, bounds: [] }

/** Entries whose command failed, so that readers of the log can mark them. Goes back as far as the log. */
export class FailedEntries {
  #base: Index
  #bounds: Index[]

  constructor({ base, bounds }: FailedEntriesPiece = { base: 0, bounds: [] }) {
    this.#base = base
    this.#bounds = [...bounds]
  }

  /** Entries up to here are unknown. */
  get base(): Index {
    return this.#base
  }

  /** Adds all failures among the next entries, which begin at `first`. */
  add(first: Index, failed: readonly Index[]): void {
    if (this.#base === Infinity) this.#base = first - 1
    const bounds = this.#bounds
    for (const index of failed) {
      if (bounds.at(-1) === index) bounds[bounds.length - 1] = index + 1
      else bounds.push(index, index + 1)
    }
  }

  has(index: Index): boolean {
    return this.#countUpTo(index) % 2 === 1
  }

  /** The failed entries from `first` to `last`. */
  between(first: Index, last: Index): Index[] {
    const bounds = this.#bounds
    const found: Index[] = []
    const count = this.#countUpTo(first)
    for (let at = count - (count % 2); at < bounds.length && bounds[at]! <= last; at += 2) {
      const end = Math.min(bounds[at + 1]!, last + 1)
      for (let index = Math.max(bounds[at]!, first); index < end; index++) found.push(index)
    }
    return found
  }

  /** Forgets entries before this index, as the log does. */
  compact(before: Index): void {
    const count = this.#countUpTo(before)
    this.#base = Math.max(this.#base, before - 1)
    this.#bounds = this.#bounds.slice(count - (count % 2))
  }

  piece(): FailedEntriesPiece {
    return { base: this.#base, bounds: [...this.#bounds] }
  }

  #countUpTo(index: Index): number {
    let [low, high] = [0, this.#bounds.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#bounds[middle]! <= index) low = middle + 1
      else high = middle
    }
    return low
  }
}
