import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const BLOCK_BYTES = 512

/** Returns the bytes that a directory and its contents occupy on disk. */
export function bytesIn(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return names.reduce((sum, name) => {
    // The server may delete a file between the listing and this call.
    const found = statSync(join(directory, name), { throwIfNoEntry: false })
    return sum + (found?.blocks ?? 0) * BLOCK_BYTES
  }, 0)
}
