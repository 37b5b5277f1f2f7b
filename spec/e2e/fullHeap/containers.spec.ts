import { expect, it } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { RELEASE } from '../../support/releaseTier.ts'
import { replicas } from './replicas.ts'
import { expectWithin, itSurvivesBeingFull, TIMEOUT, UNEVEN } from './survival.ts'

for (const kind of [...UNEVEN, 'rows in arrays' as const])
  itSurvivesBeingFull({ heap: 256, container: 256 }, kind)

it(
  'three containers of 256 MiB go on with rows that are only overwritten',
  { ...RELEASE, timeout: TIMEOUT },
  async () => {
    const all = await (await replicas([256, 256, 256], false, 256)).startAll()
    // The rows take a third of a container, and are written three times.
    for (let row = 0; row < 3 * 900; row += 10)
      await eventually(
        async () => (await all[1]!.call('save', row % 900)) === 'saved',
        'room again',
      )
    expect(await all[0]!.call('count', 'rows')).toBe(900)
    await expectWithin(256, all)
  },
)
