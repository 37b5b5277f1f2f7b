import type { Fingerprint } from '../../../lib/protocol/events.ts'
import { isFingerprint } from '../../../lib/protocol/comparison/fingerprints.ts'
import type { Index } from '../../../lib/protocol/types.ts'

/** All servers take fingerprints at the same entries, wherever their logs begin. */
export const fingerprintIndexAfter = (index: Index, interval: number): Index =>
  interval === Infinity ? Infinity : index - (index % interval) + interval

/** Checks what a machine's `fingerprint` has returned. */
export function toFingerprint(index: Index, returned: number | string): Fingerprint {
  const value = String(returned)
  if (isFingerprint(value)) return { index, value }
  throw new TypeError(
    `the state machine's fingerprint is "${value}": it should be a number or 1 to 64 visible characters of ASCII`,
  )
}
