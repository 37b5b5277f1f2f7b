import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startNode } from '../rig/child.ts'
import type { Catch } from './hunt.ts'
import type { Mutant } from './mutant.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

interface Results {
  readonly numTotalTests: number
  readonly testResults: readonly {
    readonly name: string
    readonly assertionResults: readonly { readonly status: string; readonly fullName: string }[]
  }[]
}

/** Runs the tests that Vitest selects by `tests`, with the mutant planted if there is one. Returns its first failure, and throws if no test has run. */
export async function huntInSpec(
  tests: readonly string[],
  mutant: Mutant | undefined,
  limit: number,
): Promise<Catch | null> {
  const { numTotalTests = 0, testResults = [] } = await resultsOf(tests, mutant, limit)
  if (numTotalTests === 0) throw new Error(`${tests.join(' ')} runs no test`)
  for (const { name, assertionResults } of testResults) {
    const failed = assertionResults.find(({ status }) => status === 'failed')
    if (failed) return { seed: 0, checker: relative(root, name), message: failed.fullName }
  }
  return null
}

async function resultsOf(
  tests: readonly string[],
  mutant: Mutant | undefined,
  limit: number,
): Promise<Partial<Results>> {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-mutant-'))
  // In CI, Vitest would otherwise write the reports of all mutants to one file.
  const report = join(folder, 'report.json')
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...tests, '--bail=1']
  args.push('--reporter=json', `--outputFile=${report}`)
  const words = mutant?.setting?.tests
  if (words !== undefined) args.push(`--testNamePattern=${words.replace(/\W/g, '\\$&')}`)
  const env = { ...process.env, MUTANT: mutant ? JSON.stringify(mutant) : '' }
  try {
    const child = startNode(args, { cwd: root, env, detached: true })
    const { signal } = await child.endWithin(limit * 1000)
    if (signal !== null) throw new Error(`no result within ${limit} s`)
    return existsSync(report) ? (JSON.parse(readFileSync(report, 'utf8')) as Results) : {}
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
