import { describe, it } from 'vitest'
import { randomDraining } from '../../../tools/sim/replicas/draining.ts'
import { Fleet } from '../../../tools/sim/replicas/fleet.ts'
import { neighboursRun } from '../../../tools/sim/replicas/neighboursRun.ts'
import { randomRun } from '../../../tools/sim/replicas/randomRun.ts'
import { scenarios } from '../../../tools/sim/replicas/runs.ts'
import { casesOf, type Part } from '../../support/sweeps.ts'

export function describeScenarios(part: Part): void {
  describe('replicas in virtual time', () => {
    it.each(casesOf(part, Object.entries(scenarios)))('%s', (_, scenario) => scenario(new Fleet(1)))

    it.each(casesOf(part, [1, 2, 3, 4, 5, 6, 7, 8]))(
      'survive the random faults of seed %i',
      async (seed) => void (await randomRun(new Fleet(seed))),
    )

    if (part === 'slow')
      it.each([3])('stay apart from another deployment with seed %i', (seed) =>
        neighboursRun(new Fleet(seed)),
      )

    if (part === 'slow')
      it.each([1])('drain under a grace period with seed %i', (seed) =>
        randomDraining(new Fleet(seed)),
      )
  })
}
