import { CommandTooLarge } from '../../../lib/protocol/errors.ts'

/** Bytes that a frame with one item has beside its piece, at most. */
export const FRAME_OVERHEAD = 42

/** A frame beyond the reader's limit would end the connection, and with it all other requests. */
export const beyondFrame = (
  what: string,
  size: number,
  limit: number,
  reader: 'client' | 'server',
): CommandTooLarge =>
  new CommandTooLarge(
    size,
    limit,
    `the ${what} takes ${size} bytes encoded, and the ${reader} accepts at most ${limit}: make it smaller, or raise the ${reader}'s maxFrameBytes`,
  )
