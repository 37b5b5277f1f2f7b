import { expect, it } from 'vitest'
import { presets } from '../../../extensions/testing/simulation/application/presets.ts'
import { simulateEverything } from '../../../tools/sim/everything.ts'

it('a run with everything on keeps all promises, through deploys and a restore', async () => {
  const { violations, faults } = await simulateEverything({ seed: 1, nodes: 3, duration: 4_000 })
  expect(violations).toEqual([])
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['restart', 'deploy', 'restore']))
})

/** Few schedules reach this case. Without shortcuts a schedule stays the same, because marble tests keep their columns. */
const RARE = { pause: 71, settings: { shortcuts: false } }

it.each([
  ['a deadly commit fails when the only voter replays it', 710_230, 'deadlyCommit', {}],
  ['the only database that is left differs', 720_003, 'chooseLastState', RARE],
  ['a repair copies commits that only a failed database knows', 1_600_143, 'repair', {}],
])('a cluster recovers when %s', async (_, seed, fault, change) => {
  const preset = { ...presets.everything, ...change }
  const { violations, faults } = await simulateEverything(
    { seed, nodes: 3, duration: 3_000 },
    preset,
  )
  expect(violations).toEqual([])
  expect(faults).toHaveProperty(fault)
})
