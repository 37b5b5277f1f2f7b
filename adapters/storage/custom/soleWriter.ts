import { StorageError } from '../../../lib/protocol/errors.ts'
import { wrongRead } from './checkedStore.ts'
import type { KeyValueStore, StoredPair, StoreWrite } from './keyValueStore.ts'
import { keyOf, numberOf, readRecord, sealJson, unsealJson } from './records.ts'
import { STATE } from './storedLog.ts'

/** These keys sort right after `STATE`, so that one read returns both. */
const WRITERS = 'raft/writer/'

/** Two processes that start at once take the same id with a chance of one in this. */
const ID_SPREAD = 2 ** 24

/**
 * Writes to a database that may lack a lock, and fails if another process writes too.
 *
 * Each writer has a key of its own. It creates the key before its first change, and counts its writes in it. Before
 * and after each write it checks that nothing of another writer has changed since the load.
 *
 * This is no lock: a process that stalls between its check and its write can still overwrite the other's entries.
 */
export class SoleWriter {
  /** Higher than the id of every earlier writer. */
  readonly id: number
  #writes = 0

  private constructor(
    private readonly store: KeyValueStore,
    private readonly loaded: ReadonlyMap<string, string>,
  ) {
    const latest = this.#earlierWriters().at(-1)
    const [random] = crypto.getRandomValues(new Uint32Array(1))
    this.id = (latest === undefined ? 0 : numberOf(latest)) + 1 + (random! % ID_SPREAD)
  }

  /** Comes before all other reads. Writes nothing, so a process that fails to start disturbs no running one. */
  static async load(store: KeyValueStore): Promise<SoleWriter> {
    const loaded = new Map<string, string>()
    for await (const [key, value] of await readWatched(store)) loaded.set(key, value.join())
    return new SoleWriter(store, loaded)
  }

  async write(changes: readonly StoreWrite[]): Promise<void> {
    await this.check()
    if (this.#writes === 0) await this.#claim()
    await this.#writeAndCheck(changes)
  }

  async check(): Promise<void> {
    for await (const pair of await readWatched(this.store)) {
      const [key, value] = pair
      if (this.#isOwn(pair) || this.loaded.get(key) === value.join()) continue
      throw new StorageError(
        'another process writes to the database of the log, so this node stops: one database belongs to one node. ' +
          'Stop a server before you start the next, and make the storage lock its database, as with lockDirectory of rxraft/storage/file',
      )
    }
  }

  async #claim(): Promise<void> {
    await this.#writeAndCheck([])
    // A write that missed the claim may wait in the database. This one queues behind it, so the check finds it.
    const obsolete = this.#earlierWriters().slice(0, -1)
    await this.#writeAndCheck(obsolete.map((key) => [key, undefined]))
    // With such a `read`, the next start would find neither the vote nor the snapshot.
    const key = keyOf(WRITERS, this.id)
    if ((await readRecord(this.store, key)) === undefined)
      throw wrongRead(
        `${key} was just written, but is missing when it is both \`first\` and \`last\``,
      )
  }

  async #writeAndCheck(changes: readonly StoreWrite[]): Promise<void> {
    const count = sealJson({ writes: ++this.#writes })
    await this.store.write([...changes, [keyOf(WRITERS, this.id), count]])
    await this.check()
  }

  /** Earlier releases have no key of their own, and save the state without a writer. */
  #isOwn(pair: StoredPair): boolean {
    const [key] = pair
    return (
      (key === STATE ? unsealJson<{ writer?: number }>(pair).writer : numberOf(key)) === this.id
    )
  }

  #earlierWriters(): string[] {
    return [...this.loaded.keys()].filter((key) => key.startsWith(WRITERS))
  }
}

const readWatched = (store: KeyValueStore) =>
  store.read(STATE, keyOf(WRITERS, Number.MAX_SAFE_INTEGER))
