import { it } from 'vitest'
import { LAST_RELEASE, sourcesOf } from '../../tools/rig/released.ts'
import { expectToPass } from '../compatibility/ownSpecs/expectToPass.ts'
import { AREAS, specsOfPublicApi } from '../compatibility/ownSpecs/select.ts'

// Another run of Vitest takes the ports of this one's first process, so nothing may run beside it.

it.for(AREAS)(
  `the specs of the public API of ${LAST_RELEASE} pass unchanged, except as listed: %s`,
  { timeout: 3_600_000 },
  (area) => expectToPass(specsOfPublicApi(sourcesOf(LAST_RELEASE), area)),
)
