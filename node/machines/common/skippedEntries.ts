import type { Index } from '../../../lib/protocol/types.ts'

/** The skipped entries in a snapshot: do not rename the fields. */
export interface SkippedEntriesPiece {
  readonly base: Index
  readonly indexes: readonly Index[]
}

/**
 * Entries whose request was not applied, because it had been applied before or its session had expired. Readers of the
 * log leave them out. Goes back as far as the log.
 */
export class SkippedEntries {
  readonly #indexes: Set<Index>

  /** Entries up to `base` are unknown. `indexes` are ascending. */
  constructor({ base, indexes }: SkippedEntriesPiece = { base: 0, indexes: [] }) {
    this.#base = base
    this.#indexes = new Set(indexes)
  }

  #base: Index

  get base(): Index {
    return this.#base
  }

  /** Entries must be added in ascending order. */
  add(index: Index): void {
    this.#indexes.add(index)
  }

  has(index: Index): boolean {
    return this.#indexes.has(index)
  }

  /** Forgets entries before this index, as the log does. */
  compact(before: Index): void {
    this.#base = Math.max(this.#base, before - 1)
    for (const index of this.#indexes) {
      if (index >= before) return
      this.#indexes.delete(index)
    }
  }

  piece(): SkippedEntriesPiece {
    return { base: this.#base, indexes: [...this.#indexes] }
  }
}
