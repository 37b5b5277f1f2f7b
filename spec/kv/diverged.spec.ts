import { afterEach, expect, it } from 'vitest'
import { store } from '../../kv/store/machine.ts'
import { cli } from '../extensions/admin/support.ts'
import { cluster } from './cluster.ts'
import { containing, stopAll } from './support.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import { eventually } from '../../tools/rig/eventually.ts'

afterEach(stopAll)

it('a server of the store that differs responds with 503 until it is repaired', async () => {
  let puts = 0
  // The memory of the second server that applies the put is faulty.
  const apply: typeof store.apply = (state, command, context) => {
    const isFaulty = command[0] === 'put' && ++puts === 2
    return store.apply(
      state,
      isFaulty ? ['put', 'k', Buffer.from('wrong'), null] : command,
      context,
    )
  }
  const { server, leader } = await cluster('abc', '', {
    machine: { ...store, apply },
    fingerprintEntries: 1,
    log: false,
  })
  const good = await leader()
  await good.put('k', 'right')
  const faulty = await eventually(() =>
    [...'abc'].map(server).find(({ node }) => currentStatus(node).difference),
  )
  for (const path of ['/kv/k', '/kv/k?consistency=stale', '/watch?from=1', '/backup', '/readyz'])
    expect(await faulty.ask(path)).toMatchObject({ status: 503, json: { error: 'diverged' } })
  expect(await cli(good.url, 'compare')).toEqual({ code: 1, text: containing('states differ') })
  expect(await cli(good.url, `repair ${faulty.node.id} --from ${good.node.id}`)).toMatchObject({
    code: 0,
  })
  await expect.poll(() => faulty.ask('/kv/k')).toMatchObject({ status: 200, text: 'right' })
  expect(await cli(faulty.url, 'compare')).toMatchObject({ code: 0 })
})
