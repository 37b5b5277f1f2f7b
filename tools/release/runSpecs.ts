/** Runs the spec files of the job in the file `$JOB`, and records each as soon as it ends. */
import { readFileSync } from 'node:fs'
import { startVitest, type Reporter, type TestModule } from 'vitest/node'
import { Outcomes, type State } from './outcomes.ts'

export interface Job {
  /** The file of the outcomes. */
  readonly outcomes: string
  /** The key of each file to run. */
  readonly keys: Readonly<Record<string, string>>
  readonly tag: string | undefined
}

const job = JSON.parse(readFileSync(process.env['JOB']!, 'utf8')) as Job
const outcomes = new Outcomes(job.outcomes)
const ended = new Map<string, State>()
let isSpoiled = false

function record(file: string, state: State): void {
  const key = job.keys[file]
  // Vitest takes the paths for filters, which can match further files.
  if (key === undefined) return
  // A file that several projects run keeps its failure.
  if (isSpoiled || ended.get(file) === 'failed') state = 'failed'
  ended.set(file, state)
  outcomes.set(key, state)
}

/** An error outside of the tests may come from any file of the run. */
function spoil(): void {
  isSpoiled = true
  for (const file of ended.keys()) record(file, 'failed')
}

function stateOf(spec: TestModule): State {
  if (spec.state() === 'failed') return 'failed'
  const states = [...spec.children.allTests()]
    .filter(({ tags }) => job.tag === undefined || tags.includes(job.tag))
    .map((test) => test.result().state)
  if (states.includes('pending')) return 'not run'
  if (states.includes('passed')) return 'passed'
  return states.length === 0 && job.tag !== undefined ? 'untagged' : 'skipped'
}

const recorder: Reporter = {
  onTestModuleEnd: (spec) => record(spec.relativeModuleId, stateOf(spec)),
  onTestRunEnd(_, errors, reason) {
    if (errors.length > 0 || reason === 'interrupted') spoil()
  },
}

// The workers end by the same signal, which must not count as their failure.
process.once('SIGTERM', () => process.exit(143))

const vitest = await startVitest(
  'test',
  Object.keys(job.keys),
  {
    run: true,
    reporters: ['default', recorder],
    ...(job.tag !== undefined && { tagsFilter: [job.tag] }),
  },
  { test: { onUnhandledError: spoil } },
)
if (process.exitCode && ![...ended.values()].includes('failed')) spoil()
await vitest.exit()
