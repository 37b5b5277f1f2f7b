import { Stopped } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { callSafely } from '../../../lib/support/report.ts'
import type { ReadObserver } from './quorumReads.ts'
import type { Semaphore } from './semaphore.ts'

interface IndexRead extends ReadObserver {
  readonly index: Index
}

/** Reads that wait until this server has applied an index. They send no message to other servers. */
export class IndexReads {
  readonly #waiting = new Set<IndexRead>()
  /** The lowest index that a read waits for. */
  #lowestIndex: Index = Infinity
  #stopped: Stopped | undefined

  constructor(private readonly semaphore: Semaphore) {}

  /** Returns a function that cancels the read. */
  wait(index: Index, { ready, fail }: ReadObserver): () => void {
    const refusal = this.#stopped ?? this.semaphore.tryAcquire()
    if (refusal !== undefined) {
      fail(refusal)
      return () => undefined
    }
    const read = { index, ready, fail }
    this.#waiting.add(read)
    this.#lowestIndex = Math.min(this.#lowestIndex, index)
    return () => this.#remove(read)
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0
  }

  onApplied(index: Index): void {
    if (index < this.#lowestIndex) return
    const ready = [...this.#waiting].filter((read) => read.index <= index)
    for (const read of ready) this.#remove(read)
    this.#lowestIndex = Infinity
    for (const read of this.#waiting) {
      this.#lowestIndex = Math.min(this.#lowestIndex, read.index)
    }
    for (const read of ready) callSafely(() => read.ready())
  }

  stop(cause?: unknown): void {
    if (this.#stopped !== undefined) return
    const stopped = new Stopped('none', cause === undefined ? undefined : { cause })
    this.#stopped = stopped
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const read of waiting) callSafely(() => read.fail(stopped))
  }

  #remove(read: IndexRead): void {
    if (this.#waiting.delete(read)) this.semaphore.release()
  }
}
