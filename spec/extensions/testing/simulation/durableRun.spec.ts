import { describe, expect, it } from 'vitest'
import { simulate } from '../../../../extensions/testing/simulation/simulate.ts'
import { durableOptions } from '../../../../tools/sim/durable.ts'

const run = (seed: number) => simulate({ ...durableOptions, nodes: 3, seed, duration: 1_000 })

describe('a simulation of durable machines', () => {
  it('finds every database equal to the commands applied once, after power cuts and lost transactions', () => {
    const reports = Array.from({ length: 27 }, (_, i) => run(i + 1))
    expect(reports.flatMap(({ violations }) => violations)).toEqual([])
    expect(reports.flatMap(({ faults }) => Object.keys(faults))).toEqual(
      expect.arrayContaining([
        'powerCut:commit',
        'powerCut:sync',
        'powerCut:restore',
        'loseTransactions',
        'failDatabase',
        'fetchDatabase',
      ]),
    )
  }, 120_000)

  it.each([
    [324, 'a confirmed read waits for the machine while the members change'],
    [414, 'a server that joined leads before its first snapshot is written'],
    [4122, 'a transfer by priority begins in the last millisecond'],
  ])('passes seed %i, where %s', (seed) => {
    expect(run(seed).violations).toEqual([])
  })

  it('is the same for the same seed', () => {
    expect(run(3).hash).toBe(run(3).hash)
  })
})
