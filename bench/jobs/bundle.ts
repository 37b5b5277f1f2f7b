import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

/** Bundles a script with the library into one file, so that a killed process is back soon. Returns its path. */
export async function bundle(script: URL, directory: string): Promise<string> {
  const source = fileURLToPath(script)
  const outfile = join(directory, `${basename(source, '.ts')}.mjs`)
  await build({ entryPoints: [source], outfile, bundle: true, platform: 'node', format: 'esm' })
  return outfile
}
