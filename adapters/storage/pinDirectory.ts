import { resolve } from 'node:path'

/** Returns the absolute path of the first use ever after, so that `process.chdir()` cannot move an open log. */
export function pinDirectory(directory: string): () => string {
  let path: string | undefined
  return () => (path ??= resolve(directory))
}
