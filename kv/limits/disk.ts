import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { defer, expand, switchMap, timer, type Observable } from 'rxjs'
import { delayAfter, usageOf, type Usage } from './usage.ts'

/** Emits the bytes of the log and the newest snapshot in a directory, at least once a second. */
export function watchDisk(directory: string, limit: number): Observable<Usage> {
  const measure = (last: Usage): Promise<Usage> =>
    storedBytes(directory).then(
      (used) => usageOf(used, limit, last.isFull),
      // The directory is not there yet, or the server has just deleted a file.
      () => last,
    )
  return defer(() => measure(usageOf(0, limit, false))).pipe(
    expand((last) => timer(delayAfter(last)).pipe(switchMap(() => measure(last)))),
  )
}

/** Leaves out the second snapshot that exists for a moment: it would make writes fail now and then. */
async function storedBytes(directory: string): Promise<number> {
  const names = await readdir(directory)
  const segments = names.filter((name) => /^\d+\.log$/.test(name))
  const snapshots = names
    .filter((name) => /^snapshot-\d+\.(snap|state)$/.test(name))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  const counted = [...segments, ...snapshots.slice(-1)]
  const files = await Promise.all(counted.map((name) => stat(join(directory, name))))
  return files.reduce((sum, { size }) => sum + size, 0)
}
