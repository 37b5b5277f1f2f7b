import { LENGTH_BYTES, type Batch } from '../../../lib/protocol/batch.ts'
import { readU32 } from '../../../lib/protocol/support/integers.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'

/** Committed entries that wait for a transaction. */
export class Backlog {
  readonly #batches = new Fifo<Batch>()
  /** The end of a batch that was cut. It comes before `#batches`. */
  #rest: Batch | undefined

  get first(): Batch | undefined {
    return this.#rest ?? this.#batches.first
  }

  push(batches: readonly Batch[]): void {
    for (const batch of batches) this.#batches.push(batch)
  }

  clear(): void {
    while (this.first !== undefined) this.shift()
  }

  /** Removes entries of the first batch: at most `maxCount`, and none after the one that reaches `maxBytes`. */
  shift(maxCount = Infinity, maxBytes = Infinity): Batch {
    const batch = this.#rest ?? this.#batches.shift()!
    const { index, term, kind, bytes } = batch
    this.#rest = undefined
    if (batch.count <= maxCount && bytes.length <= maxBytes) return batch
    let count = kind === 'skip' ? maxCount : 0
    let end = 0
    for (; count < maxCount && end < maxBytes; count++) end += LENGTH_BYTES + readU32(bytes, end)
    if (count === batch.count) return batch
    this.#rest = {
      index: index + count,
      term,
      kind,
      count: batch.count - count,
      bytes: bytes.subarray(end),
    }
    return { index, term, kind, count, bytes: bytes.subarray(0, end) }
  }
}
