import { basename, dirname, join, resolve } from 'node:path'
import { askHere, callHere, isNoSuchFile } from './calls.ts'

/**
 * The absolute path without links, so that a deploy may remove or change them. A link to nothing stays, and fails the
 * start: its volume may not be mounted. So does a path that the system refuses.
 */
export function realDirectory(directory: string): string {
  const path = resolve(directory)
  const found = callHere('realpath', [path]) as string | undefined
  if (found === undefined && dirname(path) === path) return path
  return ifPermitted(found ?? join(realDirectory(dirname(path)), basename(path)), path)
}

/** The same for a file. It follows a link to nothing, as the creation of a file does. Throws the system's error. */
export function realFile(path: string): string {
  try {
    return askHere<string>('realpath', path)
  } catch (error) {
    if (!isNoSuchFile(error)) throw error
    const folder = realDirectory(dirname(path))
    const target = callHere('readlink', [path]) as string | undefined
    const next = resolve(folder, target ?? basename(path))
    return target === undefined || next === path ? next : realFile(next)
  }
}

/** The permissions of Node.js go by names, so they may allow only the way through the link. */
function ifPermitted(real: string, given: string): string {
  const { permission } = process as Partial<NodeJS.Process>
  return permission?.has('fs.write', real) === false ? given : real
}
