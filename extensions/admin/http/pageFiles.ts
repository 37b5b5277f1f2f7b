import { existsSync, readdirSync, readFileSync } from 'node:fs'

/** Returns the files of a dashboard by name, each compressed with gzip. */
export type PageFiles = () => ReadonlyMap<string, Uint8Array>

/** Reads the files that the build has put into a folder, at the first request. */
export function pageIn(folder: URL): PageFiles {
  const files = new Map<string, Uint8Array>()
  return () => {
    if (files.size > 0 || !existsSync(folder)) return files
    for (const file of readdirSync(folder)) {
      files.set(file.replace(/\.gz$/, ''), readFileSync(new URL(file, folder)))
    }
    return files
  }
}
