import { expect, it } from 'vitest'
import { simulateEverything } from '../../../tools/sim/everything.ts'

it('a run with everything on keeps all promises, through deploys and a restore', async () => {
  const { violations, faults } = await simulateEverything({ seed: 1, nodes: 3, duration: 4_000 })
  expect(violations).toEqual([])
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['restart', 'deploy', 'restore']))
})
