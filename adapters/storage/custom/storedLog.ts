import { lastIndexOf, type Batch } from '../../../lib/protocol/batch.ts'
import type { Loaded, Save } from '../../../lib/protocol/storage.ts'
import type { Index, SnapshotMeta } from '../../../lib/protocol/types.ts'
import {
  applySave,
  checkCompaction,
  emptyLogState,
  truncateAndAppend,
  type LogState,
} from '../log.ts'
import { wrongRead } from './checkedStore.ts'
import type { KeyValueStore } from './keyValueStore.ts'
import {
  damaged,
  keyOf,
  readAll,
  readJson,
  sealBatch,
  sealJson,
  unsealBatch,
  type Changes,
} from './records.ts'
import { StoredFailures } from './storedFailures.ts'

export const STATE = 'raft/state'
const LOG = 'raft/log/'

/** Batches that one write deletes for a compaction, so that saves do not wait long. */
const MAX_DELETES = 1024

type SavedState = Pick<LogState, 'term' | 'vote' | 'identity' | 'lastIndex'>

/** Term, vote, identity and entries in a database: one key for each batch. */
export class StoredLog {
  readonly #state = emptyLogState()
  /** The first index of each stored batch, in order. */
  readonly #starts: Index[] = []
  #compactBefore = 0
  readonly #failures = new StoredFailures()

  constructor(private readonly snapshots: { readonly meta: SnapshotMeta | undefined }) {}

  async load(store: KeyValueStore): Promise<Loaded> {
    const { term, vote, identity, lastIndex } =
      (await readJson<SavedState>(store, STATE)) ?? this.#state
    const batches: Batch[] = []
    for await (const pair of await readAll(store, LOG)) {
      const batch = unsealBatch(pair)
      const before = batches.at(-1)?.index ?? 0
      if (batch.index < before) throw wrongRead(`${pair[0]} comes after ${keyOf(LOG, before)}`)
      truncateAndAppend(batches, batch)
    }
    const snapshot = this.snapshots.meta
    checkComplete(batches, snapshot?.index ?? 0, lastIndex)
    for (const { index } of batches) this.#starts.push(index)
    const content = { term, vote, batches, ...(identity && { identity }) }
    this.#state.lastIndex = batches.length === 0 ? lastIndex : batches[0]!.index - 1
    applySave(this.#state, content)
    const failed = await this.#failures.load(store)
    return {
      type: 'restored',
      ...content,
      ...(snapshot && { snapshot }),
      ...(failed.length > 0 && { failed }),
    }
  }

  /** A batch that is replaced only in part stays as it is: `load` cuts it where the next one begins. */
  save(save: Save, writer: number, changes: Changes): void {
    this.#state.snapshot = this.snapshots.meta
    applySave(this.#state, save)
    if (save.failed !== undefined)
      this.#failures.add(save.failed, this.snapshots.meta?.index ?? 0, changes)
    if (save.reset !== undefined) this.#deleteFrom(0, changes)
    for (const batch of save.batches) {
      this.#deleteFrom(batch.index, changes)
      this.#starts.push(batch.index)
      changes.set(keyOf(LOG, batch.index), sealBatch(batch))
    }
    const { term, vote, identity, lastIndex } = this.#state
    const state: SavedState = { term, vote, identity, lastIndex }
    changes.set(STATE, sealJson({ ...state, writer }))
  }

  allowCompaction(before: Index): void {
    this.#state.snapshot = this.snapshots.meta
    checkCompaction(this.#state, before)
    this.#compactBefore = before
  }

  get canCompact(): boolean {
    return this.#isObsolete(0)
  }

  compactSome(changes: Changes): void {
    let count = 0
    while (count < MAX_DELETES && this.#isObsolete(count)) count++
    if (count === 0) return
    for (const index of this.#starts.splice(0, count)) changes.set(keyOf(LOG, index), undefined)
  }

  #isObsolete(at: number): boolean {
    return (this.#starts[at + 1] ?? Infinity) <= this.#compactBefore
  }

  #deleteFrom(index: Index, changes: Changes): void {
    while ((this.#starts.at(-1) ?? -1) >= index)
      changes.set(keyOf(LOG, this.#starts.pop()!), undefined)
  }
}

/** LevelDB drops damaged blocks without an error, so a key can be missing. */
function checkComplete(batches: readonly Batch[], covered: Index, lastIndex: Index): void {
  let end = Math.min(covered, lastIndex)
  for (const batch of batches) {
    if (batch.index > end + 1) throw damaged(`entries ${end + 1} to ${batch.index - 1} are missing`)
    end = lastIndexOf(batch)
  }
  if (end !== lastIndex) throw damaged(`the log ends at entry ${end}, and should at ${lastIndex}`)
}
