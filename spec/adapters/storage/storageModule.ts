import { mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { bundleCode } from '../../../tools/rig/bundle.ts'

/** Bundles a module for other processes into a new directory. Returns its path. */
export async function storageModule(directory: string, contents: string): Promise<string> {
  mkdirSync(directory, { recursive: true })
  symlinkSync(resolve('node_modules'), join(directory, 'node_modules'), 'junction')
  return bundleCode(contents, join(directory, 'storage.mjs'))
}
