import dns from 'node:dns'
import { expect, it, onTestFinished, vi } from 'vitest'
import { KnownNames } from '../../../adapters/net/knownNames.ts'
import { clock } from '../transport/clock.ts'

type Reply = (error: unknown, addresses?: dns.LookupAddress[]) => void

/** A resolver that replies when the test says so, and has given 127.0.0.2 for `peer.test`. */
function withKnownName() {
  const open: { host: string; reply: Reply }[] = []
  const hold = (host: string, _: unknown, reply: Reply) => open.push({ host, reply })
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(hold as never)
  onTestFinished(() => spy.mockRestore())
  const time = clock()
  const names = new KnownNames(time.scheduler)
  const found: unknown[] = []
  const dial = (host = 'peer.test') =>
    names.lookup(host, {}, (error, address) => found.push(error?.code ?? address))
  const reply = (text: string) =>
    text.startsWith('E')
      ? open.shift()!.reply({ code: text })
      : open.shift()!.reply(null, [{ address: text, family: 4 }])
  dial()
  reply('127.0.0.2')
  found.length = 0
  return { names, time, open, found, dial, reply }
}

it.each([
  { reply: '127.0.0.3', inTime: '127.0.0.3', afterwards: ['127.0.0.3'] },
  { reply: 'EAI_AGAIN', inTime: '127.0.0.2', afterwards: ['127.0.0.2'] },
  { reply: 'ENOTFOUND', inTime: 'ENOTFOUND', afterwards: [] },
])('the reply $reply counts for this dial if it is in time, and else for the next', (row) => {
  const prompt = withKnownName()
  prompt.dial()
  prompt.time.pass(99)
  prompt.reply(row.reply)
  prompt.time.pass(1_000)
  expect(prompt.found).toEqual([row.inTime])

  const { dial, time, reply, found } = withKnownName()
  dial()
  time.pass(100)
  reply(row.reply)
  dial()
  time.pass(100)
  expect(found).toEqual(['127.0.0.2', ...row.afterwards])
})

it('a lookup that hangs is the only one, and delays only the first dial', () => {
  const { dial, time, open, found } = withKnownName()
  dial()
  time.pass(100)
  dial()
  time.pass(0)
  expect(found).toEqual(['127.0.0.2', '127.0.0.2'])
  expect(open).toHaveLength(1)
})

it('an expected name is looked up once, with the next dial', () => {
  const { names, dial, open, reply } = withKnownName()
  for (const host of ['other.test', '127.0.0.1', 'localhost']) names.expect(host)
  expect(open).toEqual([])
  dial()
  expect(open.map(({ host }) => host)).toEqual(['peer.test', 'other.test'])
  reply('127.0.0.2')
  reply('ENOTFOUND')
  dial()
  expect(open).toHaveLength(1)
})
