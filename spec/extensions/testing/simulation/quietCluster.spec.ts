import { expect, it } from 'vitest'
import { simulateApplication } from '../../../../extensions/testing/simulation/application/applicationRun.ts'
import { presets } from '../../../../extensions/testing/simulation/application/presets.ts'
import { replays } from '../../../../tools/mutants/replays.ts'

// In this seed, a gate holds a command until after the faults, and only the code of one server accepts it.
it('the check of a quiet cluster waits for a held command, and repairs the difference that it makes', () => {
  const { setting } = replays.find(({ name }) => name === 'snapshot-of-a-failed-replay')!
  const preset = { ...presets.application, ...setting!.preset }
  const report = simulateApplication(preset, { seed: 86, nodes: 3, duration: 1_000 })
  expect(report.violations).toEqual([])
  expect(report.faults).toHaveProperty('lastingDifference')
})
