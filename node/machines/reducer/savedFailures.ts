import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { emptyLog } from '../../../lib/protocol/log.ts'
import { isMarkedAsFailed } from '../../../lib/protocol/entries/marks.ts'
import type { Loaded } from '../../../lib/protocol/storage.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { AppliedRequests } from '../common/deduplication.ts'
import type { Range } from '../../../lib/protocol/comparison/state/replay.ts'

/** The bookmark contains the ranges, and is written for each batch. */
const MAX_RANGES = 16

/** Decides which failures of a reducer go to the disk, and knows those that the disk had at the start. */
export class SavedFailures {
  #loaded: ReadonlySet<Index> = new Set()
  #last: Index = 0
  /** The last saved failure that the running code would not repeat. */
  lastMended: Index | undefined
  /** The node's present log. */
  log = emptyLog()
  /** The end of the log at the start. */
  #replay = { index: 0, term: 0 }
  /** Failures in a replay. They may have been successes before, which a broken release must not undo for good. */
  readonly #unsaved = new Set<Index>()
  /** These contain all of `#unsaved`. */
  ranges: readonly Range[] = []
  readonly #toSave: Index[] = []

  load({ batches, failed = [] }: Loaded): void {
    const batch = batches.at(-1)
    if (batch !== undefined) this.#replay = { index: lastIndexOf(batch), term: batch.term }
    this.#loaded = new Set(failed)
    this.#last = failed.reduce((last, index) => Math.max(last, index), 0)
  }

  /** The last failure that the disk had at the start. */
  get last(): Index {
    return this.#last
  }

  hasFailedBefore(index: Index): boolean {
    return index <= this.#last && this.#loaded.has(index)
  }

  /** Another server may have seen it fail, with other code. */
  hasFailedUpgrade(index: Index): boolean {
    return this.hasFailedBefore(index) || isMarkedAsFailed(this.log, index)
  }

  /** The last entry that may have been applied before the start, for an entry of this term. */
  lastReplayed(term: Term): Index {
    return term > this.#replay.term ? 0 : this.#replay.index
  }

  isUnsaved(index: Index): boolean {
    return this.#unsaved.has(index)
  }

  /** Call it for each applied batch, with the entries that failed. */
  add(applied: AppliedBatch, failed: readonly Index[]): void {
    const { batch, entryResults = [] } = applied as Partial<AppliedRequests<never, never>> &
      AppliedBatch
    const lastReplayed = this.lastReplayed(batch.term)
    for (const index of failed) {
      if (this.hasFailedBefore(index)) continue
      if (index > lastReplayed) this.#toSave.push(index)
      else this.#leaveUnsaved(index)
    }
    if (this.#unsaved.size === 0) return
    // A retry brings the failure to a caller.
    for (const result of entryResults.slice(Math.max(0, lastReplayed + 1 - batch.index))) {
      if (typeof result === 'object' && this.#unsaved.delete(result.index))
        this.#toSave.push(result.index)
    }
  }

  #leaveUnsaved(index: Index): void {
    const { ranges } = this
    const last = ranges.at(-1)
    const isJoined = last !== undefined && (last[1] === index - 1 || ranges.length === MAX_RANGES)
    this.ranges = isJoined ? ranges.with(-1, [last[0], index]) : [...ranges, [index, index]]
    this.#unsaved.add(index)
  }

  /** Returns the failures that must be saved before the latest results leave, if there are any. */
  shift(): readonly Index[] | undefined {
    return this.#toSave.length === 0 ? undefined : this.#toSave.splice(0)
  }
}
