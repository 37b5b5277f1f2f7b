import { fileURLToPath } from 'node:url'
import { startNode } from '../rig/child.ts'
import type { Catch } from './hunt.ts'
import type { Mutant } from './mutant.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** To compile the sources takes longer than most specs do. */
const CACHE = [
  '--experimental.fsModuleCache',
  `--experimental.fsModuleCachePath=${root}data/modules`,
]

interface Results {
  readonly numTotalTests: number
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly status: string; readonly fullName: string }[]
  }[]
}

/** Runs a spec, with the mutant planted if there is one. Returns its first failure, and throws if no test has run. */
export async function huntInSpec(
  spec: string,
  mutant: Mutant | undefined,
  limit: number,
): Promise<Catch | null> {
  const args = ['node_modules/vitest/vitest.mjs', 'run', spec, '--bail=1', '--reporter=json']
  const words = mutant?.setting?.tests
  if (words !== undefined) args.push(`--testNamePattern=${words.replace(/\W/g, '\\$&')}`)
  const env = { ...process.env, MUTANT: mutant ? JSON.stringify(mutant) : '' }
  const child = startNode([...args, ...CACHE], { cwd: root, env, detached: true })
  const { signal } = await child.endWithin(limit * 1000)
  if (signal !== null) throw new Error(`no result within ${limit} s`)
  const line = child.stdout.split('\n').find((it) => it.startsWith('{"num')) ?? '{}'
  const { numTotalTests = 0, testResults = [] } = JSON.parse(line) as Partial<Results>
  if (numTotalTests === 0) throw new Error(`${spec} runs no test`)
  const failed = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .find(({ status }) => status === 'failed')
  return failed ? { seed: 0, checker: spec, message: failed.fullName } : null
}
