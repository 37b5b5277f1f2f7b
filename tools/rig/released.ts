import { execFileSync } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { cpSync, existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

/** Programs and data of these releases must work with every later version. */
const COMMITS = {
  '0.1': '96c7f8b',
  '0.2': '5dce99f',
  '101af34': '101af34',
  '620b42d': '620b42d',
  '0.4': '59fc775',
  '0.5': '2ad06f1',
  '0.6': '9463fa0',
  '0.7': 'af877a9',
  '0.8': 'fdcaa62c',
} as const

export type Release = keyof typeof COMMITS

/** The release that specs and benchmarks compare this tree with. */
export const LAST_RELEASE = '0.8' satisfies Release

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Modules bundled as CommonJS call `require`, which ES modules lack. */
const REQUIRE =
  "import { createRequire as createOwn } from 'node:module'; const require = createOwn(import.meta.url);"

/**
 * Bundles a module with a release from the git history, and resolves with the file. The module is one
 * of that release, such as `kv/cli.ts`, or the absolute path of a program that imports `rxraft`.
 * `kv/cli.ts` names the program of every release. All specs share the file.
 */
export async function released(module: string, release: Release = '0.1'): Promise<string> {
  const sources = sourcesOf(release)
  const places = module === 'kv/cli.ts' ? [module, 'cli/index.ts', 'kv/cli/index.ts'] : []
  const entry = resolve(sources, places.find((it) => existsSync(join(sources, it))) ?? module)
  const bundle = join(sources, `${basename(entry)}-${hashOf(entry)}.mjs`)
  if (existsSync(bundle)) return bundle
  const outfile = join(sources, `${randomUUID()}.mjs`)
  const { metafile } = await bundleWith(sources, entry, outfile)
  // The hash misses a change in a file that the program imports from this tree.
  const isHashed = (path: string) =>
    path === entry || path.startsWith(sources) || path.includes('node_modules')
  if (!Object.keys(metafile.inputs).every((path) => isHashed(resolve(sources, path))))
    return outfile
  // Rename atomically, since another spec may run the same file.
  renameSync(outfile, bundle)
  return bundle
}

/** Bundles a program with this tree exactly as `released` does with a release, for a fair comparison. */
export async function unreleased(program: string, directory: string): Promise<string> {
  const outfile = resolve(directory, `${basename(program)}-unreleased.mjs`)
  await bundleWith(root, program, outfile)
  return outfile
}

const bundleWith = (sources: string, entry: string, outfile: string) =>
  build({
    absWorkingDir: sources,
    tsconfig: 'tsconfig.json',
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    banner: { js: REQUIRE },
    nodePaths: [join(root, 'node_modules')],
    metafile: true,
  })

/** Besides its release, a bundle depends on its entry, the installed packages and the settings above. */
function hashOf(entry: string): string {
  const hash = createHash('sha256').update(entry)
  for (const path of [entry, join(root, 'package-lock.json'), fileURLToPath(import.meta.url)])
    hash.update(readFileSync(path))
  return hash.digest('hex').slice(0, 16)
}

/** All specs share one directory for each release, and the first one fills it. */
export function sourcesOf(release: Release): string {
  const sources = join(tmpdir(), `rxraft-sources-${COMMITS[release]}`)
  if (existsSync(sources)) return sources
  const directory = mkdtempSync(`${sources}-`)
  try {
    checkOut(release, directory)
    renameSync(directory, sources)
  } catch (error) {
    rmSync(directory, { recursive: true, force: true })
    if (!existsSync(sources)) throw error
  }
  return sources
}

function checkOut(release: Release, directory: string): void {
  const commit = COMMITS[release]
  const git = (...args: readonly string[]): Buffer =>
    execFileSync('git', args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] })
  try {
    git('cat-file', '-e', `${commit}^{commit}`)
  } catch (cause) {
    const problem = `the git history of ${root} lacks commit ${commit}, version ${release}`
    throw new Error(`${problem}: run 'git fetch --unshallow' in a clone`, { cause })
  }
  const archive = 'source.tar'
  git('archive', '--format=tar', `--output=${join(directory, archive)}`, commit)
  execFileSync('tar', ['-xf', archive], { cwd: directory })
  // From 0.7 on, a bundle loads `ws` from beside itself. A link would break when this checkout is deleted.
  cpSync(join(root, 'node_modules/ws'), join(directory, 'node_modules/ws'), { recursive: true })
}
