import { lastIndexOf, unpack, type Batch } from '../../../lib/batch.ts'
import type { AppliedBatch } from '../../../lib/events.ts'
import { isStamp } from '../../../lib/clock/stamps.ts'
import type { Index } from '../../../lib/types.ts'

/** The positions in a snapshot: do not rename the fields. */
export interface ConsumerPositionsPiece {
  readonly lastCommand: Index
  readonly positions: readonly (readonly [name: string, index: Index])[]
}

const PATTERN = /^\{"consumer":"([^"]+)","index":(\d+|null)\}$/

/** The payload of an empty entry that moves a consumer, or removes it with `null`. Earlier versions ignore it. */
export const encodePosition = (consumer: string, index: Index | null): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ consumer, index }))

/** An applied entry without a command. A caller that proposed a position waits for its result. */
export function appliedWithoutCommand(batch: Batch): AppliedBatch {
  if (positionIn(batch) === undefined) return { batch, results: [] }
  const entryResults = [{ index: batch.index, term: batch.term, ok: true, result: undefined }]
  return { batch, results: [], entryResults } as AppliedBatch
}

function positionIn(batch: Batch): { name: string; index: Index | null } | undefined {
  if (batch.kind !== 'noop' || isStamp(batch)) return undefined
  const [, name, index] = PATTERN.exec(new TextDecoder().decode(unpack(batch)[0])) ?? []
  return name === undefined ? undefined : { name, index: index === 'null' ? null : Number(index) }
}

/** The last entry that each consumer has handled. Only log entries change it. */
export class ConsumerPositions {
  readonly #positions: Map<string, Index>
  /** No applied entry after this one has a command. */
  #lastCommand: Index

  constructor(piece?: ConsumerPositionsPiece) {
    this.#positions = new Map(piece?.positions)
    this.#lastCommand = piece?.lastCommand ?? 0
  }

  get positions(): ReadonlyMap<string, Index> {
    return this.#positions
  }

  apply(batch: Batch): void {
    const positions = this.#positions
    const last = lastIndexOf(batch)
    if (batch.kind === 'command' || batch.kind === 'request') return this.addCommands(last)
    // A snapshot without consumers lacks `lastCommand`, and all servers must agree on it.
    if (positions.size === 0) this.addCommands(batch.index - 1)
    const moved = positionIn(batch)
    if (moved?.index === null) positions.delete(moved.name)
    else if (moved) positions.set(moved.name, Math.max(moved.index, positions.get(moved.name) ?? 0))
    // A consumer that is done passes such entries at once. Otherwise each position would call for another one.
    for (const [name, index] of positions) {
      if (index >= this.#lastCommand && index < last) positions.set(name, last)
    }
  }

  /** The entries up to `last` may have commands. */
  addCommands(last: Index): void {
    this.#lastCommand = last
  }

  /** `undefined` without consumers. */
  piece(): ConsumerPositionsPiece | undefined {
    if (this.#positions.size === 0) return undefined
    return { lastCommand: this.#lastCommand, positions: [...this.#positions] }
  }
}
