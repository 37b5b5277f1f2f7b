// npm run fuzz -- [--seconds 60] [--memory 512] [TARGET...]
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { InvalidArgumentError, program } from 'commander'
import { build } from 'esbuild'
import { jazzerIn } from './jazzer.ts'
import { TARGETS } from './targets.ts'

const DIRECTORY = resolve('data/fuzz')
const BUNDLE = join(DIRECTORY, 'targets.cjs')

program
  .name('npm run fuzz --')
  .addArgument(program.createArgument('[targets...]', 'default: all').choices(Object.keys(TARGETS)))
  .option('--seconds <n>', 'time for each target', countOf, 60)
  .option(
    '--memory <MiB>',
    'cap on the heap; the process may take three times as much',
    countOf,
    512,
  )
  .parse()

function countOf(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text)
  throw new InvalidArgumentError('Expected a whole number, at least 1.')
}

const { seconds, memory } = program.opts<{ seconds: number; memory: number }>()
const [command, ...jazzer] = jazzerIn(DIRECTORY)
await build({
  entryPoints: ['tools/fuzz/entry.ts'],
  outfile: BUNDLE,
  bundle: true,
  packages: 'external',
  platform: 'node',
  define: { 'import.meta.url': JSON.stringify(pathToFileURL(BUNDLE).href) },
  sourcemap: 'inline',
  logLevel: 'warning',
})

/** Returns whether the target kept its contract. The next run continues with the corpus of this one. */
function fuzz(name: string): boolean {
  const corpus = join(DIRECTORY, 'corpus', name)
  mkdirSync(corpus, { recursive: true })
  for (const [i, seed] of TARGETS[name]!.seeds().entries())
    writeFileSync(join(corpus, `seed-${i}`), seed)
  const options = ['--includes', BUNDLE, '--disableBugDetectors', '.*', '--timeout', '120000']
  const libFuzzer = [
    `-max_total_time=${seconds}`,
    `-rss_limit_mb=${3 * memory}`,
    `-artifact_prefix=${join(DIRECTORY, name)}-`,
    ...['-max_len=2048', '-verbosity=0', '-print_final_stats=1'],
  ]
  console.log(`\n${name}`)
  const { status } = spawnSync(
    command,
    [...jazzer, BUNDLE, corpus, ...options, '--', ...libFuzzer],
    {
      stdio: 'inherit',
      env: { ...process.env, FUZZ_TARGET: name, NODE_OPTIONS: `--max-old-space-size=${memory}` },
    },
  )
  return status === 0
}

const failed: string[] = []
for (const name of program.args.length > 0 ? program.args : Object.keys(TARGETS))
  if (!fuzz(name)) failed.push(name)
console.log(failed.length > 0 ? `\nFailed: ${failed.join(', ')}` : '\nNo defect found.')
process.exitCode = Math.sign(failed.length)
