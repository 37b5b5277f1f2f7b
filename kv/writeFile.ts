import { closeSync, openSync, writeSync } from 'node:fs'
import { writeWholeSync } from 'rxraft/internal'

/** Unlike `writeFileSync`, it fails if a write makes no progress. `flag` and `mode` are those of `open`. */
export function writeFile(path: string, bytes: Uint8Array, flag: string, mode?: number): void {
  const fd = openSync(path, flag, mode)
  try {
    writeWholeSync(bytes, (at) => writeSync(fd, bytes, at))
  } finally {
    closeSync(fd)
  }
}
