import { nowOrWithDescriptors } from './descriptors.ts'
import type { Writer } from './writer.ts'

/**
 * Any large statement can need a temporary file. If it gets no descriptor, this rolls the transaction back, and repeats
 * all its calls as a start after a crash would.
 */
export class Redo {
  #calls: (() => unknown)[] = []

  constructor(
    private readonly writer: Pick<Writer<never, unknown>, 'abandon' | 'isInTransaction'>,
  ) {}

  /** `again` does the same as `call`, with arguments that no earlier run has changed. */
  run<T>(call: () => T, again: () => T): T | Promise<T> {
    if (!this.writer.isInTransaction) this.forget()
    const record = (result: T): T => {
      this.#calls.push(again)
      return result
    }
    return nowOrWithDescriptors(
      () => record(call()),
      () => {
        this.writer.abandon()
        for (const earlier of this.#calls) earlier()
        return record(again())
      },
    )
  }

  /** Frees the commands of a transaction that has ended. */
  forget(): void {
    this.#calls = []
  }
}
