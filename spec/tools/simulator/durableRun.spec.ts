import { describe, expect, it } from 'vitest'
import { simulate } from '../../../tools/simulator/simulate.ts'
import { durableOptions } from '../../../tools/sim/durable.ts'
import { runUntilSeen } from './untilSeen.ts'
import { LONG } from '../../support/releaseTier.ts'

const run = (seed: number) => simulate({ ...durableOptions, nodes: 3, seed, duration: 1_000 })

describe('a simulation of durable machines', () => {
  it.for([5, 27])(
    'finds every database equal to the commands applied once, after power cuts and lost transactions: %i seeds or more',
    LONG,
    (count) => {
      runUntilSeen(count, run, [
        'powerCut:commit',
        'powerCut:sync',
        'powerCut:restore',
        'loseTransactions',
        'failDatabase',
        'fetchDatabase',
      ])
    },
  )

  it('is the same for the same seed', () => {
    expect(run(3).hash).toBe(run(3).hash)
  })
})
