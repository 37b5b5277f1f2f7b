import { readdir, readFile, rm, rmdir } from 'node:fs/promises'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { ConfigError } from 'rxraft'
import { codeOf, poolFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { draftOf, makeDirectory, replaceFile } from '../../../adapters/disk/publish.ts'
import { checkNames } from '../checkNames.ts'
import type { ArchiveTarget } from './target.ts'

/**
 * A target in a directory, which it creates if it is missing. All servers must see the same directory, as on a network
 * drive. Throws `ConfigError` unless it gets a path.
 */
export function folder(path: string): ArchiveTarget
export function folder(path: string, options?: object): ArchiveTarget {
  checkNames('folder', options)
  if (typeof path !== 'string' || path.trim() === '')
    throw new ConfigError('the path of folder', path, 'a directory, such as "/mnt/backups"')
  const [, scheme] = /^([a-z][a-z\d+.-]+):\/\//i.exec(path) ?? []
  if (scheme !== undefined)
    throw new ConfigError('the path of folder', `${scheme}://…`, 'no URL: for a bucket, use s3()')
  const root = resolve(path)
  // A network drive that hangs then holds one thread of Node's pool, and not one more for each attempt.
  let last: Promise<unknown> = Promise.resolve()
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => (last = last.then(work, work))
  return {
    name: root,
    logEvery: 1_000,
    put: (key, bytes) => inTurn(() => write(join(root, key), bytes)),
    get: (key) => inTurn(() => readFile(join(root, key))),
    list: (prefix) => inTurn(() => keysIn(root, prefix)),
    delete: (key) => inTurn(() => remove(root, key)),
  }
}

async function write(path: string, bytes: Uint8Array): Promise<void> {
  await makeDirectory(poolFileSystem, dirname(path))
  try {
    await replaceFile(poolFileSystem, path, bytes)
  } catch (error) {
    await rm(draftOf(path), { force: true }).catch(() => undefined)
    throw error
  }
}

/** The log has a directory for each hour, which must not outlast its files. */
async function remove(root: string, key: string): Promise<void> {
  await rm(join(root, key), { force: true })
  if (key.includes('/')) await rmdir(dirname(join(root, key))).catch(() => undefined)
}

async function keysIn(root: string, prefix: string): Promise<string[]> {
  const directory = join(root, prefix.slice(0, prefix.lastIndexOf('/') + 1))
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(
    (error: unknown) => {
      if (codeOf(error) === 'ENOENT') return []
      throw error
    },
  )
  return entries
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(root, join(parentPath, name)).replaceAll(sep, '/'))
    .filter((key) => key.startsWith(prefix))
}
