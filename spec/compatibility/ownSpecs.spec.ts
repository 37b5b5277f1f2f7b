import { expect, it } from 'vitest'
import { LAST_RELEASE, sourcesOf } from '../../tools/rig/released.ts'
import { ACCEPTED } from './ownSpecs/accepted.ts'
import { expectToPass } from './ownSpecs/expectToPass.ts'
import { AREAS, specsOfPublicApi } from './ownSpecs/select.ts'
import { LONG } from '../support/releaseTier.ts'

// `spec/release/ownSpecs.alone.spec.ts` runs the others.

const all = AREAS.flatMap((area) => specsOfPublicApi(sourcesOf(LAST_RELEASE), area))

it(
  `the quick specs of the operators of ${LAST_RELEASE} pass unchanged, except as listed`,
  LONG,
  () => expectToPass(all.filter((file) => /^spec\/operators\/\w+(\.node)?\.spec\.ts$/.test(file))),
)

it('each accepted failure is in a spec that runs', () => {
  const files = (ACCEPTED[LAST_RELEASE] ?? []).map(({ file }) => file)
  expect(all).toEqual(expect.arrayContaining(files))
})
