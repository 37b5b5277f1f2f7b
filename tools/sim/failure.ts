import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FaultEvent } from '../simulator/faults/faults.ts'
import { candidates } from '../simulator/shrink.ts'
import type { Report } from '../simulator/simulate.ts'
import { profiles, type Profile, type ProfileName, type Run } from './profiles.ts'

/** Time limit for shrinking one seed, in real ms. */
const SHRINK_TIMEOUT_MS = 60_000

/**
 * Describes a failing seed: the command that repeats it, the smallest set of faults that still fails, and a
 * file with the trace of that run.
 */
export async function explain(
  name: ProfileName,
  run: Run,
  { simulate }: Profile = profiles[name],
): Promise<string> {
  const { seed, nodes, duration } = run
  const report = await simulate(run)
  const head = [
    `seed ${seed} fails: ${messages(report).join('; ')}`,
    `  again:  npm run sim -- --${name} --seed ${seed} --nodes ${nodes} --seconds ${duration / 1000}`,
  ]
  const end = Date.now() + SHRINK_TIMEOUT_MS
  const stillFails = async (faults: readonly FaultEvent[]): Promise<boolean> =>
    Date.now() < end && isSameFailure(report, await simulate({ ...run, faults }))
  const search = candidates(report.schedule)
  let next = search.next()
  while (next.done !== true) next = search.next(await stillFails(next.value))
  const smallest = next.value
  // A schedule alone may not repeat the failure.
  const faults = smallest === report.schedule ? {} : { faults: smallest }
  const shortest = await simulate({ ...run, ...faults, trace: true })
  return [
    ...head,
    `  faults: ${report.schedule.length}, shrunk to ${smallest.length}`,
    ...smallest.map((event) => `    ${JSON.stringify(event)}`),
    `  trace:  ${writeTrace(shortest)}`,
  ].join('\n')
}

const isSameFailure = (one: Report, other: Report): boolean =>
  other.violations.some(({ checker }) => checker === one.violations[0]?.checker)

const messages = ({ violations }: Report): string[] =>
  violations.map(({ checker, at, message }) => `${checker} at ${at.toFixed(3)} ms: ${message}`)

function writeTrace(report: Report): string {
  const file = join('data', 'sim', `seed-${report.seed}.txt`)
  mkdirSync(join('data', 'sim'), { recursive: true })
  const schedule = report.schedule.map((event) => JSON.stringify(event))
  const lines = [
    `seed ${report.seed}, hash ${report.hash}`,
    ...messages(report),
    '',
    'faults:',
    ...schedule,
    '',
    'virtual µs, and what happened:',
    ...(report.trace ?? []),
  ]
  writeFileSync(file, `${lines.join('\n')}\n`)
  return file
}
