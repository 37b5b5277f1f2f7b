import { existsSync, lchownSync, lstatSync, readdirSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

/**
 * Gives the files that root creates in a directory to the owner of that directory, or of its nearest parent. Otherwise a
 * server could not start after a command with `sudo`.
 */
export async function keepingOwner<T>(directory: string, work: () => Promise<T>): Promise<T> {
  if (process.geteuid?.() !== 0) return work()
  const missing: string[] = []
  let nearest = resolve(directory)
  for (; !existsSync(nearest); nearest = dirname(nearest)) missing.push(nearest)
  const { uid, gid } = statSync(nearest)
  if (uid === 0) return work()
  const before = new Set(pathsIn(directory).filter(isOfRoot))
  try {
    return await work()
  } finally {
    for (const path of [...pathsIn(directory), ...missing]) {
      if (isOfRoot(path) && !before.has(path)) lchownSync(path, uid, gid)
    }
  }
}

/** Leaves out hard links, which may be files from elsewhere. */
function isOfRoot(path: string): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false })
  return found?.uid === 0 && (found.isDirectory() || found.nlink === 1)
}

/** Follows no symbolic links. A directory comes after its contents. */
function pathsIn(directory: string): string[] {
  if (!existsSync(directory)) return []
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name)
    return entry.isDirectory() ? [...pathsIn(path), path] : [path]
  })
}
