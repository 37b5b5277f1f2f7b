import { expect, it } from 'vitest'
import { simulateEverything } from '../../../tools/sim/everything.ts'

it('a run with everything on keeps all promises, through deploys and a restore', async () => {
  const { violations, faults } = await simulateEverything({ seed: 1, nodes: 3, duration: 4_000 })
  expect(violations).toEqual([])
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['restart', 'deploy', 'restore']))
})

it.each([
  ['a deadly commit fails when the only voter replays it', 710_230, 'deadlyCommit'],
  ['the only database that is left differs', 720_003, 'chooseLastState'],
])('a cluster recovers when %s', async (_, seed, fault) => {
  const { violations, faults } = await simulateEverything({ seed, nodes: 3, duration: 3_000 })
  expect(violations).toEqual([])
  expect(faults).toHaveProperty(fault)
})
