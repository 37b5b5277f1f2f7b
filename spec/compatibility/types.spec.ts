import { expect, it } from 'vitest'
import { LAST_RELEASE, sourcesOf } from '../../tools/rig/released.ts'
import { LONG, RELEASE } from '../support/releaseTier.ts'
import { ACCEPTED } from './types/accepted.ts'
import { compareTypes } from './types/misfits.ts'

for (const release of new Set(['0.7', LAST_RELEASE] as const)) {
  const title = `each exported type fits that of ${release}, and its typed programs compile, except as listed`
  it(title, release === LAST_RELEASE ? LONG : RELEASE, async () => {
    const { misfits } = await compareTypes(sourcesOf(release), '.')
    expect(misfits).toEqual(Object.values<readonly string[]>(ACCEPTED[release]).flat().sort())
  })
}
