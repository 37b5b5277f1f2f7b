import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { freeze, isFrozen, thaw, type Write } from '../../tools/freeze/fixture.ts'
import type { Release } from '../../tools/rig/released.ts'
import { removeDirectory } from './removeDirectory.ts'

/**
 * Copies what a release has written into a directory, and resolves with what `write` has returned then.
 * `write` runs only once, in `npm run freeze`. A fixture never changes, so other data needs another name.
 */
export async function frozenInto<T>(
  directory: string,
  release: Release,
  name: string,
  write: Write<T>,
) {
  if (!isFrozen(release, name)) {
    if (!process.env['FREEZE']) throw new Error(`${release} lacks "${name}": run npm run freeze`)
    await freeze(release, name, write)
  }
  return thaw<T>(release, name, directory)
}

/** The same with a new directory, which lasts as long as the test. */
export async function frozen<T>(release: Release, name: string, write: Write<T>) {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-frozen-'))
  onTestFinished(() => removeDirectory(directory))
  return { directory, value: await frozenInto(directory, release, name, write) }
}
