import { resolve } from 'node:path'
import { realDirectory } from '../../adapters/disk/links.ts'

/** A path without links stays as the user typed it, because messages quote it. */
export function withoutLinks(directory: string): string {
  const real = realDirectory(directory)
  return real === resolve(directory) ? directory : real
}
