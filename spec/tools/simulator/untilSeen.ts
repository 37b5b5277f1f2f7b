import { expect } from 'vitest'
import type { Report } from '../../../tools/simulator/simulate.ts'

const MAX_SEEDS = 200

/**
 * Runs `count` seeds, and further ones until the runs have met each of the `cases`. So a change in the
 * order of events needs no new seed. Every run must be without violations.
 */
export function runUntilSeen(
  count: number,
  run: (seed: number) => Report,
  cases: readonly (string | RegExp)[],
): void {
  let unseen = cases
  for (let seed = 1; seed <= (unseen.length > 0 ? MAX_SEEDS : count); seed++) {
    const report = run(seed)
    expect(report.violations, `seed ${seed}`).toEqual([])
    unseen = unseen.filter((one) => !hasMet(report, one))
  }
  expect(unseen).toEqual([])
}

/** A case is the name of a fault, or matches a line of the trace. */
const hasMet = ({ faults, trace = [] }: Report, one: string | RegExp): boolean =>
  typeof one === 'string' ? one in faults : trace.some((line) => one.test(line))
