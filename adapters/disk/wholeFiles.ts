// In place of `writeFile` and `copyFile` of Node.js, which never end if a write makes no progress. Browsers load this too.
import { writeWhole, writeWholeSync } from '../../lib/support/writeWhole.ts'
import { ask, askHere, type Caller } from './calls.ts'

const COPY_BYTES = 1 << 20

const bytesOf = (content: string | Uint8Array): Uint8Array =>
  typeof content === 'string' ? new TextEncoder().encode(content) : content

/** Writes all of `content` at `position`, or else where the last write has ended. Not for direct writes. */
export function writeTo(
  caller: Caller,
  fd: number,
  content: string | Uint8Array,
  position?: number,
): Promise<void> {
  const bytes = bytesOf(content)
  const placeOf = (at: number) => (position === undefined ? null : position + at)
  return writeWhole(bytes, (at) =>
    ask(caller, 'write', fd, bytes, at, bytes.length - at, placeOf(at)),
  )
}

/** Does not sync. `flag` is one of Node.js, such as `wx`. */
export const writeFile = (caller: Caller, path: string, text: string, flag: string) =>
  withFile(caller, [path, flag], (fd) => writeTo(caller, fd, text))

/** Blocks this thread. */
export function writeFileHere(path: string, content: string | Uint8Array, flush: boolean): void {
  const bytes = bytesOf(content)
  const fd = askHere<number>('open', path, 'w')
  try {
    writeWholeSync(bytes, (at) => askHere('write', fd, bytes, at))
    if (flush) askHere('fsync', fd)
  } finally {
    askHere('close', fd)
  }
}

/** Does not sync. A failure leaves no part of a copy. */
export function copyFile(caller: Caller, from: string, to: string): Promise<void> {
  return withFile(caller, [from, 'r'], async (source) => {
    const bytes = new Uint8Array(COPY_BYTES)
    const fill = async (target: number): Promise<void> => {
      for (let at = 0, count; ; at += count) {
        count = await ask<number>(caller, 'read', source, bytes, 0, bytes.length, at)
        if (count === 0) return
        await writeTo(caller, target, bytes.subarray(0, count), at)
      }
    }
    const discard = async (error: unknown): Promise<never> => {
      await ask(caller, 'unlink', to).catch(() => undefined)
      throw error
    }
    await withFile(caller, [to, 'w'], (target) => fill(target).catch(discard))
  })
}

async function withFile(
  caller: Caller,
  opening: readonly [path: string, flag: string],
  use: (fd: number) => Promise<void>,
): Promise<void> {
  const fd = await ask<number>(caller, 'open', ...opening)
  try {
    await use(fd)
  } finally {
    await ask(caller, 'close', fd)
  }
}
