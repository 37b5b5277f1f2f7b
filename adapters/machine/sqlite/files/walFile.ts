// The layout of SQLite's WAL: a header, and then frames of one page each.
import { cutTo, fillFrom, sizeOf } from '../../../disk/blocking.ts'
import { readNumber, type Connection } from '../drivers.ts'

export const WAL_HEADER_BYTES = 32
export const FRAME_HEADER_BYTES = 24
/** Four bytes of a frame's header, which are 0 unless the frame ends a commit. Then they are the pages of the database. */
export const COMMIT_MARK_OFFSET = 4

export const frameBytesOf = (connection: Connection): number =>
  FRAME_HEADER_BYTES + readNumber(connection.prepare('pragma page_size'))

/**
 * Cuts off the frames after the last commit, and returns the new size. Call it between transactions. SQLite frees them
 * only after a checkpoint, which may need the very space that they fill.
 */
export function trimWal(descriptor: number, connection: Connection): number {
  const size = sizeOf(descriptor)
  if (size <= WAL_HEADER_BYTES) return size
  const frameBytes = frameBytesOf(connection)
  const mark = Buffer.alloc(4)
  let end = size - ((size - WAL_HEADER_BYTES) % frameBytes)
  for (; end > WAL_HEADER_BYTES; end -= frameBytes) {
    const isWhole = fillFrom(descriptor, mark, end - frameBytes + COMMIT_MARK_OFFSET)
    if (!isWhole || mark.readUInt32BE() !== 0) break
  }
  if (end < size) cutTo(descriptor, end)
  return end
}

/** The frames of the WAL, and how many of them the main file has. Both are -1 while another checkpoint runs. */
export interface Frames {
  readonly log: number
  readonly checkpointed: number
}
