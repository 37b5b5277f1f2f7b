import { execFile } from 'node:child_process'
import { existsSync, rmSync } from 'node:fs'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import type { CheckerFactory } from '../../../tools/simulator/checkers/observation.ts'
import { simulate } from '../../../tools/simulator/simulate.ts'
import { simulateEverything } from '../../../tools/sim/everything.ts'
import { explain } from '../../../tools/sim/failure.ts'
import { parseOptions } from '../../../tools/sim/options.ts'
import { profiles, type Run } from '../../../tools/sim/profiles.ts'
import { add, emptyTotals, summaryOf } from '../../../tools/sim/totals.ts'

const run = (...args: string[]) =>
  promisify(execFile)('node', ['tools/sim/run.js', 'tools/sim/main.ts', ...args])

/**
 * A rule that the first crash of the fault injector violates. The leader restarts after all faults anyway,
 * which does not count.
 */
const noCrash: CheckerFactory = (violate) => {
  let isHealed = false
  return {
    name: 'no crash',
    observe: ({ type }) => {
      if (type === 'healed') isHealed = true
      if (type === 'stopped' && !isHealed) violate('somebody crashed')
    },
  }
}

describe('the command line of the simulator', () => {
  it('runs seeds in several processes, and ends with one line of JSON', async () => {
    const { stdout } = await run(
      '--protocol',
      '--seeds',
      '4',
      '--from',
      '3',
      '--nodes',
      '3',
      '--seconds',
      '3',
      '--json',
    )
    const last = JSON.parse(stdout.trimEnd().split('\n').at(-1)!) as Record<string, unknown>
    const expected = [3, 4, 5, 6]
      .map((seed) => summaryOf(simulate({ nodes: 3, seed, duration: 3_000 })))
      .reduce(add, emptyTotals)
    expect(last).toEqual({
      seeds: 4,
      violations: 0,
      seedsPerMinute: expect.any(Number) as number,
      virtualSecondsPerSecond: expect.any(Number) as number,
      elections: expected.elections,
      commits: expected.commits,
      snapshots: expected.snapshots.taken + expected.snapshots.installed,
      faults: expected.faults,
    })
  })

  it('gives the same hash for a seed in another process', async () => {
    const { stdout } = await run('--seed', '5', '--seconds', '2')
    const { hash } = await simulateEverything({ nodes: 3, seed: 5, duration: 2_000 })
    expect(stdout).toContain(`seed 5, hash ${hash}\n`)
  })

  it('refuses an invalid option with a sentence', async () => {
    await expect(run('--nodes', '10')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--nodes is 10') as string,
    })
  })

  it('defaults to many runs with everything on', () => {
    expect(parseOptions(['--jobs', '2'])).toMatchObject({ profile: 'everything', jobs: 2 })
    expect(parseOptions(['--protocol'])).toMatchObject({ nodes: 5, seconds: 30 })
    expect(() => parseOptions(['--protocol', '--durable'])).toThrow('choose one')
    expect(parseOptions(['--jobs', '2']).seeds).toHaveLength(1000)
    expect(parseOptions(['--seed', '42'])).toMatchObject({ seeds: [42], jobs: 1 })
  })

  it('explains a failing seed by the command to repeat it, the smallest set of faults, and a trace in a file', async () => {
    const seed = 999_999_999
    const file = `data/sim/seed-${seed}.txt`
    rmSync(file, { force: true })
    const withCrashes = (run: Run) =>
      simulate({
        faults: { kinds: ['crash', 'pause'], every: 100 },
        administration: { changes: Infinity, transfers: Infinity },
        earlier: 'none',
        checkers: [noCrash],
        ...run,
      })
    const profile = { ...profiles.protocol, simulate: withCrashes }
    const explanation = await explain('protocol', { nodes: 3, seed, duration: 3_000 }, profile)
    expect(explanation).toContain(`sim -- --protocol --seed ${seed} --nodes 3 --seconds 3\n`)
    expect(explanation).toMatch(/shrunk to 1\n {4}\{.*"type":"crash"/)
    expect(existsSync(file)).toBe(true)
    rmSync(file)
  })
})
