import { renameSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, buildSync, transformSync } from 'esbuild'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const FOR_NODE = { platform: 'node', format: 'esm', target: 'node20' } as const

const optionsFor = (script: URL) => ({
  ...FOR_NODE,
  entryPoints: [fileURLToPath(script)],
  bundle: true,
  // The script finds other files from its old place.
  define: { 'import.meta.url': JSON.stringify(script.href) },
})

/** Bundles a script with the library into one file, so that a killed process is back soon. Returns its path. */
export async function bundle(script: URL, directory: string): Promise<string> {
  const outfile = resolve(directory, `${basename(fileURLToPath(script), '.ts')}.mjs`)
  await build({ ...optionsFor(script), outfile })
  return outfile
}

/** Bundles code, as if it were in the root of the project, without native packages. Returns `outfile`. */
export async function bundleCode(contents: string, outfile: string): Promise<string> {
  const stdin = { contents, resolveDir: ROOT }
  await build({ ...FOR_NODE, stdin, outfile, bundle: true, external: ['classic-level', 'lmdb'] })
  return outfile
}

const compiled = new Set<string>()

/**
 * Compiles a script once in each process, and returns the path of the result. That file stays inside the
 * project, because it loads packages at run time. `script` may be relative to the root of the project.
 */
export function compile(
  script: string,
  { rxraft }: { readonly rxraft: 'dist' | 'sources' },
): string {
  const source = resolve(ROOT, script)
  const path = join(ROOT, 'data/compiled', rxraft, `${relative(ROOT, source)}.mjs`)
  if (compiled.has(path)) return path
  // Another process may be loading the same path, and must never see half a file.
  const outfile = `${path}.${process.pid}`
  buildSync({
    ...optionsFor(pathToFileURL(source)),
    outfile,
    packages: 'external',
    // Without the paths of tsconfig.json, `rxraft` is the built package.
    ...(rxraft === 'dist' && {
      tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
    }),
  })
  renameSync(outfile, path)
  compiled.add(path)
  return path
}

/** Turns TypeScript into JavaScript, and resolves no imports. */
export const stripTypes = (code: string): string =>
  transformSync(code, { ...FOR_NODE, loader: 'ts' }).code
