// A write that makes no progress is an error. The loops of Node.js, as in `writeFile` and `copyFile`, repeat it forever.

/** Writes the bytes from `offset` on, and returns how many the system took. */
type Write<T> = (offset: number) => T

/** The system has named no cause, so this names the usual ones. */
export const noProgress = (written: number, wanted: number): Error =>
  new Error(
    `a write makes no progress: the file system took ${written} of ${wanted} bytes, and reported no error. ` +
      "Check its free space, its quota and the system's log",
  )

function advance(offset: number, written: number, length: number): number {
  if (written > 0) return offset + written
  throw noProgress(written, length - offset)
}

/** Continues after each short write, so that the system can name what stops it. */
export function writeWholeSync({ length }: Uint8Array, write: Write<number>): void {
  for (let at = 0; at < length;) at = advance(at, write(at), length)
}

/** The same for a write that does not block. */
export async function writeWhole(
  { length }: Uint8Array,
  write: Write<Promise<number>>,
): Promise<void> {
  for (let at = 0; at < length;) at = advance(at, await write(at), length)
}
