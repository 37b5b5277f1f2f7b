import { readU64, writeU64 } from '../support/integers.ts'
import type { Index } from '../types.ts'

/** A client has the results of its session below the number `lowest`, so servers may drop them (thesis §6.3). */
export interface Acknowledgement {
  /** The entry that opened the session. It is committed, so its term adds nothing. */
  readonly session: Index
  readonly lowest: number
}

/** Every release skips an entry of a `request` batch that is shorter than a header. So this one needs no level. */
const BYTES = 16

export function encodeAcknowledgement({ session, lowest }: Acknowledgement): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  writeU64(bytes, 0, session)
  writeU64(bytes, 8, lowest)
  return bytes
}

/** Reads the payload from `start` to `end`. `undefined` if it is anything else. */
export const readAcknowledgement = (
  bytes: Uint8Array,
  start: number,
  end: number,
): Acknowledgement | undefined =>
  end - start === BYTES
    ? { session: readU64(bytes, start), lowest: readU64(bytes, start + 8) }
    : undefined
