import { copyFileSync, symlinkSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { temporaryPath } from '../adapters/machine/support.ts'
import { released, type Release } from '../../tools/rig/released.ts'
import type * as present from './sqliteLibrary.ts'

/** Imports a program with an earlier release. The bundle looks for its driver beside itself. */
export async function importWithDriver<T>(
  program: string,
  release: Release,
  path = `${temporaryPath()}.mjs`,
): Promise<T> {
  copyFileSync(await released(program, release), path)
  symlinkSync(resolve('node_modules'), join(dirname(path), 'node_modules'), 'junction')
  return (await import(pathToFileURL(path).href)) as T
}

export const oldLibrary = (release: Release): Promise<typeof present> =>
  importWithDriver(fileURLToPath(new URL('sqliteLibrary.ts', import.meta.url)), release)
