import { realDirectory } from '../disk/links.ts'

/** Returns the real path of the first use ever after, so that neither `process.chdir()` nor a link can move an open log. */
export function pinDirectory(directory: string): () => string {
  let path: string | undefined
  return () => (path ??= realDirectory(directory))
}
