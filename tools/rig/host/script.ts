import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildSync } from 'esbuild'

/** Compiles a program of this folder to CommonJS, which `--require` takes. Returns its path. */
export function script(name: 'busy' | 'preload' | 'timekeeper', directory: string): string {
  const outfile = join(directory, `${name}.cjs`)
  const entryPoints = [fileURLToPath(new URL(`${name}.ts`, import.meta.url))]
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node', target: 'node20' })
  return outfile
}
