/** Smallest number of bytes that a disk writes atomically. */
export const SECTOR = 512

const ZEROS = Buffer.alloc(1 << 16)

/** Whether all bytes from `start` to before `end` are zero. */
export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += ZEROS.length) {
    const length = Math.min(ZEROS.length, end - at)
    // The first byte mostly decides. Deno checks the ranges of `ZEROS.compare` against the wrong buffer.
    if (bytes[at] !== 0 || !ZEROS.subarray(0, length).equals(bytes.subarray(at, at + length)))
      return false
  }
  return true
}
