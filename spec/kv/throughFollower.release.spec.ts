import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import type * as today from '../../kv/serve.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released, type Release } from '../../tools/rig/released.ts'
import { Stores } from '../docs/remedies/stores.ts'
import { clientsOf, expectLimitsThroughFollower, startWithTokens } from './throughFollower.ts'

async function ledBy(release: Release): Promise<Stores> {
  const { serve } = (await import(
    pathToFileURL(await released('kv/serve.ts', release)).href
  )) as typeof today
  const stores = await Stores.open()
  stores.releases.set('a', serve).set('c', serve)
  return stores
}

it.each(['0.5', '0.6', '0.7', '0.8'] as const)(
  'the limits hold through a follower under a leader of %s',
  async (release) => {
    await expectLimitsThroughFollower(await ledBy(release))
  },
)

it('a follower shows the shared secret to read the status of a leader of 0.6', async () => {
  const stores = await ledBy('0.6')
  const file = join(stores.root, 'secret')
  writeFileSync(file, crypto.randomUUID(), { mode: 0o600 })
  const { address, writer } = await startWithTokens(stores, `--secret-file ${file}`)
  expect(await clientsOf(address, { token: writer }).keys.put('shop/x', '')).toBeGreaterThan(0)
})

it('a follower that cannot read the status of a leader of 0.6 takes no put until that is upgraded', async () => {
  const stores = await ledBy('0.6')
  const { address, writer } = await startWithTokens(stores)
  const { keys } = clientsOf(address, { token: writer })
  const put = () => keys.put('shop/x', '', { timeout: 4000 }).then(String, String)
  await eventually(async () => (await put()).includes('whether the cluster has space'))
  expect(await keys.get('shop/x')).toBeUndefined()
  stores.releases.clear()
  await stores.start('a')
  expect(await keys.put('shop/x', '')).toBeGreaterThan(0)
})
