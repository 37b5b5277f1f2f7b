import { lastIndexOf, slice, type Batch } from '../../../lib/protocol/batch.ts'
import { InvariantError } from '../../../lib/protocol/errors.ts'
import type { Loaded, Save } from '../../../lib/protocol/storage.ts'
import type {
  Ballot,
  Index,
  SnapshotMeta,
  NodeId,
  Position,
  SavedIdentity,
  Term,
} from '../../../lib/protocol/types.ts'

/** A complete snapshot. */
export interface StoredSnapshot {
  readonly mark: SnapshotMeta
  readonly bytes: Uint8Array
  readonly checksum: number
}

/** Term of an entry that was compacted. */
const UNKNOWN_TERM = -1

/** The durable content of a disk: what a restart after a power failure would find. */
export class DiskImage implements Ballot {
  term: Term = 0
  vote: NodeId | undefined = undefined
  identity: SavedIdentity | undefined = undefined
  /** Whether a bit of the snapshot has flipped, so that it cannot be read. */
  isDamaged = false
  #snapshot: StoredSnapshot | undefined
  /** The last entry that was compacted. */
  #base: Position = { index: 0, term: 0 }
  #batches: Batch[] = []
  #failed: readonly Index[] = []

  get snapshot(): StoredSnapshot | undefined {
    return this.#snapshot
  }

  /** The last entry that a restarted server would have, in its log or covered by its snapshot. */
  get lastIndex(): Index {
    return this.#isLogReplaced ? this.#snapshot!.mark.index : this.#lastEntry
  }

  termAt(index: Index): Term | undefined {
    const mark = this.#snapshot?.mark
    if (index === mark?.index) return mark.term
    return this.#isLogReplaced ? undefined : this.#termInLog(index)
  }

  /** Throws `InvariantError` if the save contradicts the content. */
  write({ identity, term, vote, reset, batches, failed }: Save): void {
    if (failed !== undefined) this.#failed = [...this.#failed, ...failed]
    this.identity = identity ?? this.identity
    this.term = term
    this.vote = vote
    if (reset !== undefined) this.#reset(reset)
    for (const batch of batches) this.#append(batch)
  }

  /** Throws `InvariantError` if the disk has a newer snapshot. */
  store(snapshot: StoredSnapshot): void {
    this.checkNotOlder(snapshot.mark)
    this.#snapshot = snapshot
    // Every shipped storage forgets these.
    this.#failed = this.#failed.filter((index) => index > snapshot.mark.index)
    this.isDamaged = false
  }

  checkNotOlder({ index }: SnapshotMeta): void {
    const newest = this.#snapshot?.mark.index ?? 0
    if (index >= newest) return
    throw new InvariantError(`snapshot ${index} is older than the saved snapshot ${newest}`)
  }

  /** Throws `InvariantError` unless a snapshot covers all entries before `before`. */
  compact(before: Index): void {
    const covered = this.#snapshot?.mark.index ?? 0
    if (before > covered + 1) {
      throw new InvariantError(`snapshot ${covered} does not cover entry ${before - 1}`)
    }
    for (let [first] = this.#batches; first !== undefined; [first] = this.#batches) {
      if (lastIndexOf(first) >= before) return
      this.#base = { index: lastIndexOf(first), term: first.term }
      this.#batches.shift()
    }
  }

  read(): Loaded {
    const { term, vote, identity } = this
    return {
      type: 'restored',
      term,
      vote,
      batches: [...this.#batches],
      ...(this.#snapshot !== undefined && { snapshot: this.#snapshot.mark }),
      ...(identity !== undefined && { identity }),
      ...(this.#failed.length > 0 && { failed: this.#failed }),
    }
  }

  wipe(): void {
    this.#failed = []
    this.term = 0
    this.vote = undefined
    this.identity = undefined
    this.isDamaged = false
    this.#snapshot = undefined
    this.#base = { index: 0, term: 0 }
    this.#batches = []
  }

  get #lastEntry(): Index {
    const last = this.#batches.at(-1)
    return last === undefined ? this.#base.index : lastIndexOf(last)
  }

  /** Whether the snapshot replaces the whole log, because the log lacks the snapshot's last entry (§7). */
  get #isLogReplaced(): boolean {
    const mark = this.#snapshot?.mark
    return mark !== undefined && this.#termInLog(mark.index) !== mark.term
  }

  #termInLog(index: Index): Term | undefined {
    if (index === this.#base.index) return this.#base.term
    if (index > this.#lastEntry || index < this.#base.index) return undefined
    let low = 0
    let high = this.#batches.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (this.#batches[middle]!.index <= index) low = middle
      else high = middle - 1
    }
    return this.#batches[low]?.term
  }

  #reset(position: Position): void {
    const { index } = position
    const covered = this.#snapshot?.mark.index ?? 0
    if (index > covered) {
      throw new InvariantError(`snapshot ${covered} does not cover the log through ${index}`)
    }
    this.#base = position
    this.#batches = []
  }

  /** Lets the log begin at this index, with unknown entries before it. */
  #startAt(index: Index): void {
    this.#base = { index: index - 1, term: UNKNOWN_TERM }
    this.#batches = []
  }

  /** Appends a batch, and first removes existing entries from its index on (§5.3). */
  #append(batch: Batch): void {
    const { index } = batch
    if (index > this.#lastEntry + 1) {
      throw new InvariantError(`entry ${index} does not follow a log through ${this.#lastEntry}`)
    }
    // A snapshot can become durable, and the log be compacted, before the covered entries arrive.
    if (index <= this.#base.index) this.#startAt(index)
    const batches = this.#batches
    while (batches.length > 0 && batches.at(-1)!.index >= index) batches.pop()
    const last = batches.at(-1)
    if (last !== undefined && lastIndexOf(last) >= index) {
      batches[batches.length - 1] = slice(last, last.index, index - 1)
    }
    batches.push(batch)
  }
}
