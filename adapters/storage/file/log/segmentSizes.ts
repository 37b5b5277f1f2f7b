/** The bytes of a log's segments. A light log gets small ones, which waste little disk, and a busy one large ones. */
export interface SegmentSizes {
  readonly smallest: number
  readonly largest: number
}

/** The smallest has room for a command of the default `maxCommandBytes`, also when the disk is full. */
export const DEFAULT_SIZES: SegmentSizes = { smallest: 1.5 * 2 ** 20, largest: 16 * 2 ** 20 }

export const fixedSize = (bytes: number): SegmentSizes => ({ smallest: bytes, largest: bytes })

/** A segment should last this long: each costs five syncs, and its zeros are the log's reserve on a full disk. */
const SEGMENT_MS = 5 * 60_000

/** The size for a log that has grown by `bytes` in `ms`. */
export function sizeForLoad(sizes: SegmentSizes, bytes: number, ms: number): number {
  const wanted = Math.ceil((bytes * SEGMENT_MS) / Math.max(1, ms))
  return Math.min(sizes.largest, Math.max(sizes.smallest, wanted))
}

/** The size of a segment that begins with `bytes`. It has room behind them, for votes on a full disk. */
export const sizeToHold = ({ smallest, largest }: SegmentSizes, bytes: number): number =>
  Math.max(bytes, Math.min(largest, bytes + smallest))
