import { noProgress } from '../../lib/support/writeWhole.ts'
import { alignDown, BLOCK } from './alignedBuffer.ts'
import { codeOf, type FollowUp } from './calls.ts'

/** The calls of the hot path. They take callbacks, because a promise costs more than a small write. */
export interface Appending {
  /** Open flag that makes each write durable before it returns; 0 if a write needs a `datasync` after it. */
  readonly durableFlag: number
  /** A write counts as durable without any sync. */
  readonly skipsSync?: true
  /** May write fewer than `length` bytes. */
  write(
    fd: number,
    bytes: Uint8Array,
    offset: number,
    length: number,
    position: number,
    done: (error: Error | null, written: number) => void,
    followUp?: FollowUp,
  ): void
  datasync(fd: number, done: (error: Error | null) => void, followUp?: FollowUp): void
}

type Done = (error: Error | null) => void

/**
 * Writes `bytes` at `position` and calls `done` when they are durable. Does not retry errors. `followUp` goes with the call
 * that makes them durable, so it costs no wake-up of a thread.
 */
export function append(
  files: Appending,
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

/**
 * Writes all bytes. After a short write it continues at the block border before it, as direct writes must. So less than a
 * block is no progress. Does not retry errors.
 */
export function writeAll(
  files: Pick<Appending, 'write'>,
  fd: number,
  bytes: Uint8Array,
  position: number,
  done: Done,
  followUp?: FollowUp,
): void {
  const { length } = bytes
  let offset = 0
  let stalledAt = -1
  const onWritten = (error: Error | null, written: number): void => {
    if (error !== null) return done(error)
    const end = nextOffset(offset, written, length)
    if (end === offset) return onStalled(written)
    offset = end
    if (offset < length) return next()
    done(null)
  }
  // The system names its cause, such as a full disk, only when it is asked for the rest of the block.
  const onStalled = (written: number): void => {
    if (written === 0 || stalledAt === offset) return done(noProgress(written, length - offset))
    stalledAt = offset
    const from = offset + written
    files.write(
      fd,
      bytes,
      from,
      Math.min(offset + BLOCK, length) - from,
      position + from,
      (error) =>
        // A direct write may not begin within a sector.
        error === null || codeOf(error) === 'EINVAL' ? next() : done(error),
    )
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

/** Writes `bytes` durably to a file. */
export function appendAll(
  files: Appending,
  fd: number,
  bytes: Uint8Array,
  position = 0,
): Promise<void> {
  return new Promise((resolve, reject) =>
    append(files, fd, bytes, position, (error) => (error === null ? resolve() : reject(error))),
  )
}
