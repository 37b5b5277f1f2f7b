import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect } from 'vitest'
import { lockDirectory } from '../../../adapters/storage/file/lock.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'

/**
 * Returns a function that creates temporary directories, which are deleted after the spec. Call it at the top
 * of a file.
 */
export function temporaryDirectories(): () => string {
  const root = mkdtempSync(join(tmpdir(), 'rxraft-storage-'))
  let count = 0
  afterAll(() => removeDirectory(root))
  return () => join(root, String(++count), 'log')
}

/** Waits until a stopped storage has finished: the kernel may still be working. */
export async function released(directory: string): Promise<void> {
  const release = await lockDirectory(directory, () => false)
  await release()
}

/** Leaves a log as a crash during a write does: with its preallocated zeros from `at` on, and no note of that write. */
export function tearAt(segment: string, at: number): void {
  writeFileSync(segment, readFileSync(segment).fill(0, at))
  rmSync(join(dirname(segment), 'log-end'))
}

/** All regular files of a directory with their bytes, except preallocated segments. */
export function contentOf(directory: string): Record<string, Buffer> {
  const files = readdirSync(directory)
    .filter((name) => !name.endsWith('.new') && statSync(join(directory, name)).isFile())
    .sort()
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(directory, name))]))
}

/** Compares in native code, because the test runner takes seconds for megabytes. */
export function expectUnchanged(path: string, files: Record<string, Buffer>): void {
  const found = contentOf(path)
  expect(Object.keys(found)).toEqual(Object.keys(files).sort())
  expect(Object.keys(found).filter((name) => !found[name]!.equals(files[name]!))).toEqual([])
}

/** Summarizes the files, because the test runner takes seconds to compare megabytes. */
export const fingerprintOf = (directory: string): string[] =>
  Object.entries(contentOf(directory)).map(
    ([name, bytes]) => `${name} ${createHash('sha256').update(bytes).digest('hex')}`,
  )
