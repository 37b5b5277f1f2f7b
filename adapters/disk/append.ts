import { alignDown } from './alignedBuffer.ts'
import type { FollowUp } from './calls.ts'
import type { FileSystem } from './fileSystem.ts'

type Done = (error: Error | null) => void

/**
 * Writes `bytes` at `position` and calls `done` when they are durable. Does not retry errors. `followUp` goes with the call
 * that makes them durable, so it costs no wake-up of a thread.
 */
export function append(
  files: FileSystem,
  fd: number,
  bytes: Uint8Array,
  position: number,
  done: Done,
  followUp?: FollowUp,
): void {
  if (files.durableFlag !== 0 || files.skipsSync)
    return writeAll(files, fd, bytes, position, done, followUp)
  writeAll(files, fd, bytes, position, (error) =>
    error === null ? files.datasync(fd, done, followUp) : done(error),
  )
}

/** Writes all bytes. After a short write it continues at the block border before it. Does not retry errors. */
export function writeAll(
  files: FileSystem,
  fd: number,
  bytes: Uint8Array,
  position: number,
  done: Done,
  followUp?: FollowUp,
): void {
  const { length } = bytes
  let offset = 0
  const onWritten = (error: Error | null, written: number): void => {
    if (error !== null) return done(error)
    const end = nextOffset(offset, written, length)
    if (end === offset) return done(tooShortError(length - offset))
    offset = end
    if (offset < length) return next()
    done(null)
  }
  const next = (): void => {
    const rest = length - offset
    const afterAll = followUp && {
      fd: followUp.fd,
      text: followUp.text,
      at: followUp.at,
      after: rest,
    }
    files.write(fd, bytes, offset, rest, position + offset, onWritten, afterAll)
  }
  next()
}

/** Offset of the next write. What is left has to begin at a block border. */
function nextOffset(offset: number, written: number, length: number): number {
  const end = offset + written
  return end === length ? end : alignDown(end)
}

const tooShortError = (length: number): Error =>
  new Error(`the disk wrote less than one block of ${length} bytes`)

/** Writes `bytes` durably to a file. */
export function appendAll(
  files: FileSystem,
  fd: number,
  bytes: Uint8Array,
  position = 0,
): Promise<void> {
  return new Promise((resolve, reject) =>
    append(files, fd, bytes, position, (error) => (error === null ? resolve() : reject(error))),
  )
}
