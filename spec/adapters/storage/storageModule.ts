import { mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'

/** Bundles a module for other processes into a new directory. Returns its path. */
export async function storageModule(directory: string, contents: string): Promise<string> {
  mkdirSync(directory, { recursive: true })
  symlinkSync(resolve('node_modules'), join(directory, 'node_modules'), 'junction')
  const outfile = join(directory, 'storage.mjs')
  await build({
    stdin: { contents, resolveDir: '.' },
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: ['classic-level', 'lmdb'],
  })
  return outfile
}
