import { it } from 'vitest'
import { simulateApplication } from '../../../tools/simulator/application/applicationRun.ts'
import { presets } from '../../../tools/simulator/application/presets.ts'
import { LONG } from '../../support/releaseTier.ts'
import { runUntilSeen } from './untilSeen.ts'

const run = (seed: number) =>
  simulateApplication(presets.outages, { seed, nodes: 3, duration: 1_000 })

it('a sound majority serves while other servers stay away', () => {
  runUntilSeen(2, run, ['servedInOutage', 'longRepair', 'emptyDisk'])
})

it('a sound majority also serves after lost databases and replacements', LONG, () => {
  runUntilSeen(40, run, ['loseDatabase', 'replaceEmptied', 'stateOnlyOnAbsent'])
})
