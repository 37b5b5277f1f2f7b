import { parseArgs } from 'node:util'
import type { Check } from './check.ts'
import { checksOf } from './checks.ts'
import { Inputs } from './inputs.ts'
import { seedOf } from './keys.ts'
import { RECORD } from './outcomes.ts'
import { Release } from './release.ts'
import { tableOf } from './table.ts'
import { git, Tree } from './tree.ts'

const USAGE = `Runs the checks of a release on a clone of one commit, except those that have passed with the same inputs.

  npm run check:release -- [CHECK...] [options]

  --commit REV   the candidate (HEAD)
  --list         print the table, and run nothing
  --names        print the names of the checks as JSON
  --seed N       search from this seed, instead of the one that the product's hash gives

Exit code: 0 if every row has passed, 1 if not, 2 if nothing could run.`

const OPTIONS = {
  commit: { type: 'string', default: 'HEAD' },
  list: { type: 'boolean' },
  names: { type: 'boolean' },
  seed: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
} as const

try {
  process.exitCode = (await checkRelease()) ? 0 : 1
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 2
}

async function checkRelease(): Promise<boolean> {
  const { values, positionals } = parseArgs({ allowPositionals: true, options: OPTIONS })
  if (values.help) {
    console.log(USAGE)
    return true
  }
  const tree = new Tree(git('.', 'rev-parse', '--show-toplevel').trim(), values.commit)
  requireSameRules(tree)
  const inputs = new Inputs(tree)
  const seed = values.seed === undefined ? seedOf(inputs) : parseSeed(values.seed)
  const all = checksOf(tree.paths, seed)
  const checks = chosen(all, positionals)
  if (values.names) {
    console.log(JSON.stringify(checks.map(({ name }) => name)))
    return true
  }

  const commit = tree.commit.slice(0, 8)
  if (git(tree.root, 'status', '--porcelain', '--', `:!${RECORD}`) !== '')
    console.error(`The working tree has uncommitted changes: only commit ${commit} is checked.`)
  const release = new Release(tree, inputs, checks)
  if (!values.list) await release.resume(interruption())

  const passed = checks.filter((check) => release.hasPassed(check)).length
  const isRelease = passed === all.length && values.seed === undefined
  if (isRelease && !values.list) release.tidy()
  console.log(tableOf(release, `Commit ${commit}, Node.js ${process.versions.node}, seed ${seed}`))
  console.log(
    `\n${passed} of ${checks.length} passed.${isRelease ? ` You can release ${commit}.` : ''}`,
  )
  return passed === checks.length
}

/** This process takes the list of checks from the working tree, where an edit could waive one. */
function requireSameRules({ root, commit }: Tree): void {
  const [changed] = git(root, 'diff', '--name-only', commit, '--', 'tools/release').split('\n')
  if (changed)
    throw new Error(
      `${changed} differs from ${commit.slice(0, 8)}: commit it, or check out that commit`,
    )
}

function chosen(all: readonly Check[], names: readonly string[]): readonly Check[] {
  const known = all.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`there is no check "${unknown}": choose from ${known.join(', ')}`)
  return all.filter(({ name }) => names.length === 0 || names.includes(name))
}

function parseSeed(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new Error(`--seed is "${text}": expected a whole number from 1 to 999999999`)
}

function interruption(): AbortSignal {
  const controller = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => controller.abort())
  return controller.signal
}
