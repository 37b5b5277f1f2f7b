import { it } from 'vitest'
import type * as today from '../../kv/serve.ts'
import { importReleased } from '../../tools/rig/released.ts'
import { Stores } from '../docs/remedies/stores.ts'
import { expectLimitsThroughFollower } from './throughFollower.ts'

it('the limits hold through a follower under a leader of 0.9', async () => {
  const { serve } = await importReleased<typeof today>('kv/serve.ts')
  const stores = await Stores.open()
  stores.releases.set('a', serve).set('c', serve)
  await expectLimitsThroughFollower(stores)
})
