import { setImmediate } from 'node:timers/promises'
import { StorageError } from '../../../../lib/protocol/errors.ts'
import { fillFrom, overwriteDurably } from '../../../disk/blocking.ts'
import {
  COMMIT_MARK_OFFSET,
  FRAME_HEADER_BYTES,
  WAL_HEADER_BYTES,
  type Frames,
} from '../files/walFile.ts'

/** Offsets in the header of the WAL. The salt changes whenever SQLite starts the WAL anew. */
const [PAGE_SIZE_OFFSET, SALT_OFFSET] = [8, 16]
const FRAME_SALT_OFFSET = 8
const READS_PER_TURN = 512

/**
 * A checkpoint of libsql ignores a failed read of the WAL, and writes another page into the main file. So this compares
 * the copied pages with the WAL, and mends them. The caller keeps SQLite from starting the WAL anew meanwhile.
 */
export class Proofreader {
  #salt: bigint | undefined
  #proofread = 0

  constructor(
    private readonly path: string,
    private readonly main: number,
    private readonly wal: number,
  ) {}

  /** Throws after it has mended a page, as other drivers do for the failed read. */
  async check({ log, checkpointed }: Frames): Promise<void> {
    const header = Buffer.alloc(WAL_HEADER_BYTES)
    if (checkpointed <= 0 || !fillFrom(this.wal, header, 0)) return
    const salt = header.readBigUInt64BE(SALT_OFFSET)
    const first = salt === this.#salt ? this.#proofread : 0
    const pageBytes = header.readUInt32BE(PAGE_SIZE_OFFSET)
    const frame = Buffer.alloc(FRAME_HEADER_BYTES + pageBytes)
    const [wanted, found] = [frame.subarray(FRAME_HEADER_BYTES), Buffer.alloc(pageBytes)]
    const seen = new Set<number>()
    let [pages, mended] = [0, 0]
    // A checkpoint copies only the last frame of a page, and only if it may go that far.
    for (let i = log - 1; i >= first; i--) {
      if (i % READS_PER_TURN === READS_PER_TURN - 1) await setImmediate()
      const isRead = fillFrom(this.wal, frame, WAL_HEADER_BYTES + i * frame.length)
      if (!isRead || frame.readBigUInt64BE(FRAME_SALT_OFFSET) !== salt) return
      pages ||= frame.readUInt32BE(COMMIT_MARK_OFFSET)
      const page = frame.readUInt32BE(0)
      const isCopied = !seen.has(page) && i < checkpointed && page <= pages
      seen.add(page)
      const position = (page - 1) * pageBytes
      if (!isCopied || (fillFrom(this.main, found, position) && found.equals(wanted))) continue
      overwriteDurably(this.main, wanted, position)
      mended++
    }
    this.#salt = salt
    this.#proofread = checkpointed
    if (mended > 0)
      throw new StorageError(
        `a checkpoint of ${this.path} wrote ${mended} wrong pages, which are mended: check the disk for failed reads`,
      )
  }
}
