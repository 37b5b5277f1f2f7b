import { expect, it } from 'vitest'
import { GREETING } from '../../../adapters/client/protocol/greeting.ts'
import { TestCluster } from './harness.ts'
import { RawCaller } from './rawCaller.ts'

it('a follower says that it forwards, opens a session and applies a command once', async () => {
  const caller = await RawCaller.to((await (await TestCluster.open()).follower()).address)
  expect((await caller.responseTo(GREETING)).value).toMatchObject({ index: 0b11 })
  const session = await caller.open(1)
  const responses = await Promise.all([1, 1].map((by) => caller.ask('propose', by, { session })))
  expect(responses.map(({ value }) => value)).toEqual(['counted to 1', 'counted to 1'])
})

it('with forward: false, a follower refuses before any check, even if its node forwards', async () => {
  const options = { forward: false, allow: { command: () => false } }
  const servers = await TestCluster.open('abc', options, { forward: true })
  const caller = await RawCaller.to((await servers.follower()).address)
  expect((await caller.responseTo(GREETING)).value).toMatchObject({ index: 0b10 })
  expect((await caller.ask('sessionFor', 1)).type).toBe('not-leader')
  const session = { index: 1, term: 1 }
  expect((await caller.ask('propose', 1, { session })).type).toBe('not-leader')
})
