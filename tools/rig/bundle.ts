import { basename, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

/** Bundles a script with the library into one file, so that a killed process is back soon. Returns its path. */
export async function bundle(script: URL, directory: string): Promise<string> {
  const source = fileURLToPath(script)
  const outfile = resolve(directory, `${basename(source, '.ts')}.mjs`)
  await build({
    entryPoints: [source],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    // The script finds other files from its old place.
    define: { 'import.meta.url': JSON.stringify(script.href) },
  })
  return outfile
}
