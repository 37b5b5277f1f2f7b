import { describe, expect, it } from 'vitest'
import { encodeIdentity } from '../../../adapters/transport/tcp/clusterIdentity.ts'
import { frame } from '../../../adapters/net/frame.ts'
import { decodeHello } from '../../../adapters/net/hello.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Identity } from '../../../lib/protocol/types.ts'
import { testServers } from './harness.ts'
import { meet, heartbeat, roundsFrom, type TestPeer } from './testPeer.ts'
import { connectRaw, type RawClient } from './rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run, closing } = testServers()

const [ours, theirs] = ['0', 'f'].map((digit): Identity => ({
  id: digit.repeat(32),
  isConfirmed: true,
})) as [Identity, Identity]
const none: Identity = { id: undefined, isConfirmed: false }

/** The message by which a server without peers tells its identity. */
const toItself = (id: string, identity: Identity): Envelope => ({
  from: id,
  to: id,
  identity,
  message: { type: 'heartbeatReply', term: 0, round: 0 },
})

/** The message in which a peer's identity arrives. */
const met = (from: string, to: string, identity: Identity): Envelope => ({
  ...toItself(to, identity),
  from,
})

const said = (identity: Identity): Uint8Array => frame('identity', encodeIdentity(identity))

async function alone(): Promise<{
  a: TestPeer
  call: (incarnation: string) => Promise<RawClient>
}> {
  const at = await addresses('a')
  const a = run('a', at, { idleTimeout: 60_000 })
  await a.noticed('listening')
  const call = async (incarnation: string): Promise<RawClient> => {
    const b = closing(await connectRaw(at['a']!))
    b.sendHello({ incarnation })
    await b.opened()
    return b
  }
  return { a, call }
}

const kinds = ({ frames }: RawClient): string[] =>
  frames.map(({ type }) => type).filter((type) => type === 'identity' || type === 'message')

describe('a server that sends no messages', () => {
  it("two servers of different clusters learn each other's identity, also later and again", async () => {
    const peers = await addresses('a', 'b')
    const [a, b] = [run('a', peers), run('b', peers)]
    await meet(a, b)
    a.post(toItself('a', ours))
    await eventually(() => b.received.length === 1, 'b to learn it')
    b.post(toItself('b', none))
    await eventually(() => a.received.length === 1, 'a to learn that b has none')
    b.post(toItself('b', theirs))
    await eventually(() => a.received.length === 2, 'a to learn it')
    expect(a.received).toEqual([met('b', 'a', none), met('b', 'a', theirs)])

    b.stop()
    const again = run('b', peers)
    const isSaid = (): boolean => again.received.length > 0
    await eventually(isSaid, 'it to be said on the next connection', {
      instead: () => again.notices,
    })
    // If both ends connect at once, the identity is sent on both connections.
    expect(again.received).toEqual(again.received.map(() => met('a', 'b', ours)))
  })

  it("a peer's identity is emitted once, and again when this server learns its own", async () => {
    const { a, call } = await alone()
    const b = await call('new')
    b.write(said(theirs), said(theirs))
    b.send(heartbeat(1))
    await eventually(() => roundsFrom(a, 'b').length === 1, 'the message')
    const message = { from: 'b', to: 'a', identity: theirs, message: heartbeat(1) }
    expect(a.received).toEqual([met('b', 'a', theirs), message])
    a.post(toItself('a', ours), toItself('a', ours))
    expect(a.received.slice(2)).toEqual([met('b', 'a', theirs)])
  })
})

describe('the hello', () => {
  it('lets a server tell incarnations apart, however long they are', async () => {
    const peers = await addresses('a', 'b')
    const incarnation = 'x'.repeat(255)
    await meet(run('a', peers, { incarnation }), run('b', peers, { incarnation }))
  })

  it('has the layout and the words that 0.9 reads', async () => {
    const { call } = await alone()
    const b = await call('a UUID')
    const hello = decodeHello((await b.received('welcome')).head)
    const incarnation = expect.stringMatching(/^[0-9a-f-]{36}\+parts\+identity\+full$/) as string
    expect(hello).toEqual({ cluster: 'spec', from: 'a', to: 'b', incarnation })
  })
})

it('waiting messages are sent with the identity of their time, and the latest one follows them', async () => {
  const { a, call } = await alone()
  const before = await call('new')
  before.leave()
  await a.noticed('peer-disconnected')
  a.post({ from: 'a', to: 'b', identity: none, message: heartbeat(1) })
  a.post({ from: 'a', to: 'b', identity: ours, message: heartbeat(2) }, toItself('a', theirs))
  const b = await call('new')
  await eventually(() => kinds(b).length === 5, 'everything')
  expect(kinds(b)).toEqual(['identity', 'message', 'identity', 'message', 'identity'])
  const heads = b.frames.flatMap((item) => (item.type === 'identity' ? [[...item.head]] : []))
  expect(heads).toEqual([none, ours, theirs].map((identity) => [...encodeIdentity(identity)]))
})

it('a message with a malformed identity is not sent, and the next one is', async () => {
  const { a, call } = await alone()
  const b = await call('new')
  const wrong = { id: 'shop', isConfirmed: true }
  a.post({ from: 'a', to: 'b', identity: wrong, message: heartbeat(1) })
  await a.noticed('bad-message', /the identity is not 32 hex digits/)
  a.post({ from: 'a', to: 'b', identity: ours, message: heartbeat(2) })
  await b.received('message')
  expect(kinds(b)).toEqual(['identity', 'message'])
})

it.each([
  [[], 'expected a flag and a text'],
  [[2, 0], 'expected a flag and a text'],
  [[1, 32, 48], 'expected a flag and a text'],
  [[1, 0], 'an identity is confirmed before there is one'],
  [[0, 1, 48], 'the identity is not 32 hex digits'],
])('an identity frame of %j ends the connection', async (head, reason) => {
  const { a, call } = await alone()
  const b = await call('new')
  b.write(frame('identity', Uint8Array.from(head)))
  await b.closed()
  await a.noticed('bad-frame', new RegExp(reason))
  expect(a.received).toEqual([])
})
