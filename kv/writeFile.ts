import { closeSync, openSync, writeSync } from 'node:fs'
import { writeWholeSync } from 'rxraft/internal'

/** Unlike `writeFileSync`, it fails if a write makes no progress. `flag` is that of `open`. Only this user can read a new file. */
export function writeFile(path: string, bytes: Uint8Array, flag: string): void {
  const fd = openSync(path, flag, 0o600)
  try {
    writeWholeSync(bytes, (at) => writeSync(fd, bytes, at))
  } finally {
    closeSync(fd)
  }
}
