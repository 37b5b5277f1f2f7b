import { fstatSync, fsyncSync, statSync, writeSync } from 'node:fs'
import { Socket } from 'node:net'
import { writeWholeSync } from 'rxraft/internal'

const STDOUT = 1

/** Standard output, on which each lost byte is an `error` of `process.stdout`. */
export const standardOutput = {
  out(text: string | Uint8Array): void {
    const stdout: NodeJS.WritableStream = process.stdout
    if (stdout instanceof Socket) stdout.write(text)
    // Node.js ignores a short write to a file, and drops all output to a block device.
    else reportingErrors(() => writeBytes(typeof text === 'string' ? Buffer.from(text) : text))
  },
  drained: (): Promise<void> =>
    new Promise((resolve, reject) =>
      process.stdout.write('', (error) => (error ? reject(error) : resolve())),
    ),
  /** Some file systems report a full disk only here. */
  sync(): void {
    const kind = fstatSync(STDOUT)
    if (kind.isFile() || kind.isBlockDevice()) reportingErrors(() => fsyncSync(STDOUT))
  },
  hasPath(path: string): boolean {
    const own = fstatSync(STDOUT, { bigint: true })
    const other = statSync(path, { bigint: true, throwIfNoEntry: false })
    return own.ino !== 0n && own.ino === other?.ino && own.dev === other.dev
  },
}

const writeBytes = (bytes: Uint8Array): void =>
  writeWholeSync(bytes, (at) => writeSync(STDOUT, bytes, at))

function reportingErrors(write: () => void): void {
  try {
    write()
  } catch (error) {
    process.stdout.emit('error', error)
  }
}
