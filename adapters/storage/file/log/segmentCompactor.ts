import { lastIndexOf } from '../../../../lib/protocol/batch.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import type { Index } from '../../../../lib/protocol/types.ts'
import type { Shortage } from '../../../disk/shortage.ts'
import type { FileSystem } from '../../../disk/fileSystem.ts'
import { syncDirectory } from '../../../disk/publish.ts'
import type { OpenLog } from './open.ts'
import { retireSegment } from './keptSegments.ts'

/** A segment with records, and its highest index that may still be needed. */
interface ClosedSegment {
  readonly number: number
  lastIndex: Index
}

/**
 * Deletes segments that a snapshot covers (§7), oldest first. Each deletion is durable before the next, so
 * that a crash leaves no gap in the log. The newest segment with a record stays, because it has term and
 * vote.
 */
export class SegmentCompactor {
  readonly #segments: ClosedSegment[]
  /** Entries before this index are not needed. */
  #before: Index
  #isRemoving = false
  #removed = Promise.resolve()
  #isStopped = false
  readonly #directory: string

  constructor(
    private readonly files: FileSystem,
    log: Pick<OpenLog, 'directory' | 'segments' | 'snapshot'>,
    private readonly space: Shortage,
    private readonly onError: (error: unknown) => void,
    private readonly keep = 0,
  ) {
    this.#directory = log.directory
    this.#segments = log.segments
      .filter(({ records }) => records > 0)
      .map(({ number, lastIndex }) => ({ number, lastIndex }))
    this.#before = log.snapshot === undefined ? 0 : 1
  }

  /** Notes the entries of saves that are durable in a segment. */
  onDurable(number: number, saves: readonly Save[]): void {
    if (this.#segments.at(-1)?.number !== number) {
      this.#segments.push({ number, lastIndex: 0 })
      // The previous segment is complete, so it can be deleted.
      this.compact(this.#before)
    }
    if (saves[0]?.reset !== undefined) {
      for (const segment of this.#segments) segment.lastIndex = 0
      this.compact(1)
    }
    const newest = this.#segments.at(-1)!
    for (const { batches } of saves) {
      for (const batch of batches) newest.lastIndex = Math.max(newest.lastIndex, lastIndexOf(batch))
    }
  }

  compact(before: Index): void {
    this.#before = Math.max(this.#before, before)
    if (!this.#isRemoving) this.#removed = this.#removeOld().catch(this.onError)
  }

  /** Waits for the deletion in progress and starts no other. */
  async close(): Promise<void> {
    this.#isStopped = true
    await this.#removed
  }

  async #removeOld(): Promise<void> {
    const { files } = this
    const segments = this.#segments
    this.#isRemoving = true
    while (!this.#isStopped && segments.length > 1 && segments[0]!.lastIndex < this.#before) {
      const { number } = segments[0]!
      await this.space.wait(() => retireSegment(files, this.#directory, number, this.keep))
      await this.space.wait(() => syncDirectory(files, this.#directory))
      segments.shift()
    }
    this.#isRemoving = false
  }
}
