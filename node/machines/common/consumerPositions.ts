import { lastIndexOf, type Batch } from '../../../lib/protocol/batch.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { markIn, type ConsumerMark } from '../../../lib/protocol/entries/marks.ts'
import type { Index, SnapshotOrigin, Term } from '../../../lib/protocol/types.ts'

/** The leaders that have begun one commit, and have not been heard of since. */
export interface Attempts {
  readonly index: Index
  readonly terms: readonly Term[]
}

/** The positions in a snapshot: do not rename the fields. */
export interface ConsumerPositionsPiece {
  readonly lastCommand: Index
  readonly positions: readonly (readonly [name: string, index: Index])[]
  readonly attempts?: readonly (readonly [name: string, attempts: Attempts])[]
}

/** An applied entry without a command. A caller that proposed a mark waits for its result. */
export function appliedWithoutCommand(batch: Batch): AppliedBatch {
  if (markIn(batch) === undefined) return { batch, results: [] }
  const entryResults = [{ index: batch.index, term: batch.term, ok: true, result: undefined }]
  return { batch, results: [], entryResults } as AppliedBatch
}

/** The last entry that each consumer has handled. Only log entries change it. */
export class ConsumerPositions {
  readonly #positions: Map<string, Index>
  readonly #attempts: Map<string, Attempts>
  /** No applied entry after this one has a command. */
  #lastCommand: Index

  constructor(piece?: ConsumerPositionsPiece) {
    this.#positions = new Map(piece?.positions)
    this.#attempts = new Map(piece?.attempts)
    this.#lastCommand = piece?.lastCommand ?? 0
  }

  get positions(): ReadonlyMap<string, Index> {
    return this.#positions
  }

  get attempts(): ReadonlyMap<string, Attempts> {
    return this.#attempts
  }

  apply(batch: Batch): void {
    const positions = this.#positions
    const last = lastIndexOf(batch)
    if (batch.kind === 'command' || batch.kind === 'request') return this.addCommands(last)
    // A snapshot without consumers lacks `lastCommand`, and all servers must agree on it.
    if (positions.size === 0) this.addCommands(batch.index - 1)
    const mark = markIn(batch)
    if (mark !== undefined && 'consumer' in mark) this.#applyMark(mark, batch)
    // A consumer that is done passes such entries at once. Otherwise each position would call for another one.
    for (const [name, index] of positions) {
      if (index >= this.#lastCommand && index < last) positions.set(name, last)
    }
  }

  #applyMark(mark: ConsumerMark, { index: entry, term }: Batch): void {
    const { consumer: name } = mark
    if ('index' in mark) return this.#move(name, mark.index)
    if ('isNew' in mark) return this.#move(name, this.#positions.get(name) ?? entry)
    if ('begins' in mark) this.#move(name, mark.begins - 1)
    const { index, terms } = this.#attempts.get(name) ?? { index: 0, terms: [] }
    if ('survived' in mark) {
      const left = terms.filter((one) => !mark.survived.includes(one))
      if (left.length === 0) this.#attempts.delete(name)
      else this.#attempts.set(name, { index, terms: left })
    } else if (this.#positions.get(name)! < mark.begins) {
      this.#attempts.set(name, { index: mark.begins, terms: [...new Set([...terms, term])] })
    }
  }

  #move(name: string, index: Index | null): void {
    if (index === null) this.#positions.delete(name)
    else this.#positions.set(name, Math.max(index, this.#positions.get(name) ?? 0))
    if (index === null || index >= (this.#attempts.get(name)?.index ?? Infinity))
      this.#attempts.delete(name)
  }

  /** The entries up to `last` may have commands. */
  addCommands(last: Index): void {
    this.#lastCommand = last
  }

  /** The consumers of a new cluster, whose log begins after `index`. One that was behind stays behind. */
  restored(origin: SnapshotOrigin, index: Index): ConsumerPositions {
    const restored = new ConsumerPositions({
      lastCommand: index,
      positions: [],
      attempts: [...this.#attempts].filter(([name]) => origin.consumers.some(([n]) => n === name)),
    })
    for (const [name, position] of origin.consumers)
      restored.#move(name, position < origin.index ? position : index)
    return restored
  }

  /** `undefined` without consumers. */
  piece(): ConsumerPositionsPiece | undefined {
    if (this.#positions.size === 0) return undefined
    const piece = { lastCommand: this.#lastCommand, positions: [...this.#positions] }
    return this.#attempts.size === 0 ? piece : { ...piece, attempts: [...this.#attempts] }
  }
}
