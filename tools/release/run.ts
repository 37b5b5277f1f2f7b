import { mkdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { Child, startNode } from '../rig/child.ts'
import { FOLDER, type Check } from './checks.ts'
import { outcomesOn, record, type Outcome } from './record.ts'

export interface Release {
  /** The root of the clone. */
  readonly cwd: string
  /** The current commit, and then the earlier ones whose outcomes still count. */
  readonly commits: readonly [string, ...string[]]
}

const RUN_SPECS = fileURLToPath(new URL('runSpecs.ts', import.meta.url))
const TSX = pathToFileURL(createRequire(import.meta.url).resolve('tsx')).href

const recordOf = ({ cwd }: Release) => resolve(cwd, FOLDER, 'outcomes.jsonl')
const partsOf = (check: Check) => ('specs' in check ? check.specs : [check.name])
export const logOf = ({ name }: Check): string => join(FOLDER, `${name}.log`)

/** The parts of a check that have not passed yet. */
export function remaining(check: Check, release: Release): string[] {
  const outcomes = outcomesOn(recordOf(release), release.commits)
  return partsOf(check).filter((name) => outcomes.get(name)?.hasPassed !== true)
}

/** Runs what remains of a check. */
export async function resume(check: Check, release: Release): Promise<void> {
  const parts = remaining(check, release)
  if (parts.length === 0) return
  const { cwd, commits } = release
  const [commit] = commits
  mkdirSync(join(cwd, FOLDER), { recursive: true })
  const options = { cwd, log: join(cwd, logOf(check)), detached: true }
  if ('specs' in check) {
    const args = ['--import', TSX, RUN_SPECS, recordOf(release), commit, ...parts]
    await startNode(args, options).exited
  } else {
    const { code } = await new Child('sh', ['-c', check.command], options).exited
    record(recordOf(release), { name: check.name, commit, hasPassed: code === 0 })
  }
}

/** Says what passed or failed on which commit, as in `installs: 12 passed on 1a2b3c4, 1 not run`. */
export function statusOf(check: Check, release: Release): string {
  const outcomes = outcomesOn(recordOf(release), release.commits)
  const states = partsOf(check).map((name) => stateOf(outcomes.get(name)))
  const counted = (state: string) => `${states.filter((it) => it === state).length} ${state}`
  return `${check.name}: ${(states.length > 1 ? [...new Set(states)].map(counted) : states).join(', ')}`
}

function stateOf(outcome: Outcome | undefined): string {
  if (outcome === undefined) return 'not run'
  return `${outcome.hasPassed ? 'passed' : 'failed'} on ${outcome.commit.slice(0, 8)}`
}
