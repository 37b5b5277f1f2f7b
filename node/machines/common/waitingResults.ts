import { resultGroupMemory } from '../../../lib/codec/heap.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import { estimateSize, Sizer } from '../../../lib/results/size.ts'
import type { Waiting } from './waiting.ts'

/**
 * The memory of the results that an outbox holds as references. Results often share most of it, and parcels share
 * nothing. So an estimate only says when to measure them.
 */
export class WaitingResults {
  readonly #estimates = new Fifo<number>()
  #estimate = 0
  #measureAt = resultGroupMemory()

  add({ results, index }: Waiting): void {
    const bytes = estimateSize(results, index)
    this.#estimate += bytes
    this.#estimates.push(bytes)
  }

  /** Removes the earliest batch. */
  shift(): void {
    this.#estimate -= this.#estimates.shift()!
  }

  /** Whether the results of these batches take so much of the heap that they must be encoded. */
  areTooLarge(batches: Iterable<Waiting>): boolean {
    if (this.#estimate <= this.#measureAt) return false
    this.#measureAt = 1.5 * this.#estimate
    const sizer = new Sizer()
    let [sum, largest] = [0, 0]
    for (const { results } of batches) {
      for (const result of results) {
        const bytes = sizer.sizeOf(result)
        sum += bytes
        largest = Math.max(largest, bytes)
      }
    }
    // The largest has the objects that all share, most likely with the state.
    return sum - largest > Math.max(largest, resultGroupMemory() / 2)
  }
}
