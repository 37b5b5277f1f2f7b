import type { DurableRow, DurableWrite } from '../../../../lib/types/durableMachine.ts'
import type { Waits } from './waits.ts'
import type { Writer } from '../writer.ts'

/**
 * Any statement can need space, or a temporary file. After a shortage this rolls the transaction back, and repeats all
 * its calls as a start after a crash would.
 */
export class Redo {
  #calls: (() => unknown)[] = []

  constructor(
    private readonly writer: Pick<Writer<never, unknown>, 'abandon' | 'isInTransaction' | 'rows'>,
    private readonly waits: Waits,
    private readonly rollBack: () => void,
  ) {}

  /** `again` does the same as `call`, with arguments that no earlier run has changed. */
  run<T>(call: () => T, again: () => T, undo: (error: unknown) => void = this.rollBack) {
    if (!this.writer.isInTransaction) this.#calls = []
    const record = (result: T): T => {
      if (this.writer.isInTransaction) this.#calls.push(again)
      else this.#calls = []
      return result
    }
    const repeat = (): T => {
      this.writer.abandon()
      for (const earlier of this.#calls) earlier()
      return record(again())
    }
    return this.waits.now(() => record(call()), repeat, { undo })
  }

  /** SQLite can fail after it has committed. So `commit` is repeated only if the database still lacks its `rows`. */
  commit(commit: () => void, rows: readonly DurableWrite[]): void | Promise<void> {
    return this.run(commit, commit, (error) => {
      this.rollBack()
      if (hasAll(this.writer.rows(), rows)) throw error
    })
  }
}

function hasAll(present: readonly DurableRow[], writes: readonly DurableWrite[]): boolean {
  const values = new Map(present)
  return [...new Map(writes)].every(([key, written]) => {
    const value = values.get(key)
    return value && written ? Buffer.compare(value, written) === 0 : value === written
  })
}
