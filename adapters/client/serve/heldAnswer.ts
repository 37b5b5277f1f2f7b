import { memoryOfValue, partsOf } from '../../../lib/codec/memory.ts'
import { isReplay } from '../../../lib/results/iterators.ts'
import { Holding, type MemoryUse } from '../../../lib/support/clientMemory.ts'

interface Count {
  readonly answer: unknown
  readonly holding: Holding
  holders: number
}

/** The clients of one query wait with the same answer, which counts once. */
const counts = new Map<unknown, Count>()

/** An answer on its way to a client. It counts only if it has to wait, for a check or for the client. */
export class HeldAnswer {
  #count: Count | 'released' | undefined

  constructor(public answer: unknown) {}

  /** Returns false if there is no room. Does nothing after `release`. */
  keep(use: MemoryUse): boolean {
    if (this.#count !== undefined) return true
    const count = counts.get(this.answer) ?? {
      answer: this.answer,
      holding: new Holding(use),
      holders: 0,
    }
    if (count.holders === 0 && !count.holding.resize(memoryOf(count.answer), 'growth')) return false
    count.holders++
    counts.set(count.answer, (this.#count = count))
    // Equal strings may be copies.
    this.answer = count.answer
    return true
  }

  release(): void {
    const count = this.#count
    this.#count = 'released'
    if (typeof count !== 'object' || --count.holders > 0) return
    counts.delete(count.answer)
    count.holding.release()
  }
}

function memoryOf(answer: unknown): number {
  try {
    return memoryOfValue(answer, (it) => (isReplay(it) ? it.toJSON() : partsOf(it))) || 0
  } catch {
    // The encoder reports a getter that throws.
    return 0
  }
}
