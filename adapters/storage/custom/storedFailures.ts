import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import type { KeyValueStore } from './keyValueStore.ts'
import { keyOf, numberOf, readAll, sealJson, unsealJson, type Changes } from './records.ts'

const FAILED = 'raft/failed/'

/** Old keys that go with each new one, so that no save waits long. */
const MAX_DELETES = 16

/** The failed commands in a database: one key for each save that has some. */
export class StoredFailures {
  readonly #rows = new Fifo<{ readonly key: string; readonly failed: readonly Index[] }>()
  #next = 0

  async load(store: KeyValueStore): Promise<readonly Index[]> {
    const all: Index[][] = []
    for await (const pair of await readAll(store, FAILED)) {
      const [key] = pair
      const failed = unsealJson<Index[]>(pair)
      all.push(failed)
      this.#rows.push({ key, failed })
      this.#next = numberOf(key) + 1
    }
    return all.flat()
  }

  /** Adds failures, and drops some that a snapshot covers. */
  add(failed: readonly Index[], covered: Index, changes: Changes): void {
    for (let count = 0; count < MAX_DELETES; count++) {
      if (this.#rows.first?.failed.every((index) => index <= covered) !== true) break
      changes.set(this.#rows.shift()!.key, undefined)
    }
    const key = keyOf(FAILED, this.#next++)
    this.#rows.push({ key, failed })
    changes.set(key, sealJson(failed))
  }
}
