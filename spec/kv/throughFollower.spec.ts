import { expect, it } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { Stores } from '../docs/remedies/stores.ts'
import {
  clientsOf,
  expectLimitsThroughFollower,
  FOLLOWER,
  startWithTokens,
} from './throughFollower.ts'

it('a follower takes the first lock, and refuses what needs space while another follower is full', async () => {
  await expectLimitsThroughFollower(await Stores.open())
})

it('a follower checks the role and the prefix of a token, and the size of a value', async () => {
  const { address, writer, reader } = await startWithTokens(await Stores.open(), '--max-value 1024')
  const [own, looking] = [
    clientsOf(address, { token: writer }),
    clientsOf(address, { token: reader }),
  ]
  await own.keys.put('shop/x', 'mine')
  await own.shop.queue('shop/q').add(1)
  for (const call of [
    () => own.keys.put('bank/x', ''),
    () => own.keys.delete('bank/x'),
    () => own.shop.queue('bank/q').add(1),
    () => looking.keys.put('shop/x', ''),
    () => looking.shop.queue('shop/q').remove(1),
  ])
    await expect(call()).rejects.toThrow('this requires')
  await expect(own.keys.put('shop/x', 'x'.repeat(1025))).rejects.toThrow('at most 1024')
})

it('a follower with --no-forward takes no write of a client', async () => {
  const stores = await Stores.open()
  await stores.start('a', stores.members('ab'))
  await stores.start('b', `${stores.members('ab')} ${FOLLOWER} --no-forward`)
  await stores.write('a')
  const { keys } = clientsOf(`ws://${stores.http('b')}/clients`)
  const put = () => keys.put('x', 'new', { timeout: 200 }).then(String, String)
  await eventually(async () => (await put()).includes('does not forward commands'))
  await stores.haveKey('a')
})
