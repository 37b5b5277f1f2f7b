import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FaultEvent } from '../../testing/simulation/faults/faults.ts'
import { shrink } from '../../testing/simulation/shrink.ts'
import { simulate, type Report, type Simulation } from '../../testing/simulation/simulate.ts'

/** Time limit for shrinking one seed, in real ms. */
const SHRINK_TIMEOUT_MS = 60_000

/**
 * Describes a failing seed: the command that repeats it, the smallest set of faults that still fails, and a
 * file with the trace of that run.
 */
export function explain(simulation: Simulation): string {
  const { seed, nodes, duration } = simulation
  const report = simulate(simulation)
  const ownRun = (['application', 'subscribers'] as const).find((kind) => simulation[kind])
  if (ownRun !== undefined) {
    const again = `npm run sim -- --${ownRun} --seed ${seed} --nodes ${nodes} --seconds ${duration / 1000}`
    return `seed ${seed} fails: ${messages(report).join('; ')}\n  again:  ${again}`
  }
  const end = Date.now() + SHRINK_TIMEOUT_MS
  const stillFails = (schedule: readonly FaultEvent[]): boolean =>
    Date.now() < end && isSameFailure(report, simulate({ ...simulation, faults: schedule }))
  const smallest = shrink(report.schedule, stillFails)
  const shortest = simulate({ ...simulation, faults: smallest, trace: true })
  return [
    `seed ${seed} fails: ${messages(report).join('; ')}`,
    `  again:  npm run sim -- --seed ${seed} --nodes ${nodes} --seconds ${duration / 1000}${simulation.durable === true ? ' --durable' : ''}`,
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
