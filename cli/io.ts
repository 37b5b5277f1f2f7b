import { standardOutput } from './standardOutput.ts'

/** Input and output of a command. */
export interface Io {
  readonly out: (text: string | Uint8Array) => void
  /** Resolves when `out` has passed everything on. Default: it does so at once. */
  readonly drained?: () => Promise<void>
  /** Puts the output on disk, if it is a file. */
  readonly sync?: () => void
  /** Whether `out` writes to this path. */
  readonly hasPath?: (path: string) => boolean
  readonly err: (text: string) => void
  /** Whether `out` is a terminal. */
  readonly isTerminal: boolean
  readonly input: AsyncIterable<Uint8Array>
}

/** Exit codes. */
export const EXIT_OK = 0
export const EXIT_FAILED = 1
export const EXIT_USAGE = 2
/** The cluster has removed this server. Do not start it again. */
export const EXIT_REMOVED = 3
/** `status --check`: the cluster needs attention. */
export const EXIT_WARNING = 4
/** `status --check`: the cluster refuses writes. */
export const EXIT_OUTAGE = 5

/** Maximum bytes that wait to be written to `err`. Further lines are dropped. */
const UNREAD_BYTES = 1024 * 1024

/** Input and output of this process. */
export const processIo: Io = {
  ...standardOutput,
  err: (text) => {
    if (process.stderr.writableLength < UNREAD_BYTES) process.stderr.write(text)
  },
  isTerminal: process.stdout.isTTY,
  input: process.stdin,
}
