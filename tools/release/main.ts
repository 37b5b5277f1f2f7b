/** `npm run check:release -- [CHECK...] [--since COMMIT] [--list]`: see "Release" in CONTRIBUTING.md. */
import { execFileSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { checksOf, type Check } from './checks.ts'
import { logOf, remaining, resume, statusOf, type Release } from './run.ts'

const git = (...args: string[]): string[] =>
  execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' }).split('\n').slice(0, -1)

try {
  process.exitCode = (await checkRelease()) ? 0 : 1
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 2
}

async function checkRelease(): Promise<boolean> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { since: { type: 'string', default: 'HEAD' }, list: { type: 'boolean' } },
  })
  const commit = git('rev-parse', 'HEAD')[0]!
  const accepted = git('rev-list', 'HEAD', '--not', `${values.since}^@`, '--')
  const release: Release = { cwd: process.cwd(), commits: [commit, ...accepted] }
  const all = checksOf(commit, git('ls-files', 'spec'))
  const checks = positionals.length === 0 ? all : positionals.map((name) => named(name, all))
  const isDone = (check: Check) => remaining(check, release).length === 0
  for (const check of checks) {
    if (values.list !== true && !isDone(check)) {
      requireUnchanged(commit)
      console.log(`${check.name}: running, with its output in ${logOf(check)}`)
      await resume(check, release)
    }
    console.log(statusOf(check, release))
  }
  return checks.every(isDone)
}

function named(name: string, checks: readonly Check[]): Check {
  const check = checks.find((it) => it.name === name)
  if (check !== undefined) return check
  throw new Error(
    `there is no check "${name}": choose from ${checks.map((it) => it.name).join(', ')}`,
  )
}

function requireUnchanged(commit: string): void {
  const added = git('ls-files', '--others', '--exclude-standard')
  const [changed] = [...git('diff', '--name-only', commit), ...added]
  if (changed === undefined) return
  throw new Error(
    `${changed} differs from commit ${commit.slice(0, 8)}, for which the outcomes are recorded: commit your changes, and run this again`,
  )
}
