import { randomBytes } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import type { Certificates, TcpOptions } from '../../../adapters/transport/tcp.ts'
import { testServers } from './harness.ts'
import { authority } from './certificates.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { meet, heartbeat, reach, roundsFrom, type TestPeer } from './testPeer.ts'
import { connectRaw, connectRawTls } from './rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run, closing } = testServers()

const secret = randomBytes(32)
const { ca, issue } = authority()
const tls = (id: string): { tls: Certificates } => ({ tls: issue([`raft://spec/${id}`]) })
const quick = { backoff: [5, 20] as const }

const nowhere = async (): Promise<string> => `127.0.0.1:${await freePort()}`

const told = ({ notices }: TestPeer, code: string): string[] =>
  notices.filter((notice) => notice.code === code).map(({ message }) => message)

const hears = (station: TestPeer, from: string, round: number): Promise<unknown> =>
  eventually(() => roundsFrom(station, from).includes(round), `${station.id} to hear ${from}`, {
    instead: () => station.notices,
  })

describe.each<[string, (id: string) => Partial<TcpOptions>]>([
  ['in plaintext', () => ({})],
  ['with a shared secret', () => ({ secret })],
  ['with certificates', tls],
])('a server that `peers` does not name, %s', (_, security) => {
  const start = (id: string, at: Record<string, string>, ...named: string[]): TestPeer => {
    const peers = Object.fromEntries([id, ...named].map((text) => [text, at[text]!]))
    return run(id, peers, { ...security(id), ...quick })
  }

  it('a new server is reached by the address in a message, which is not lost, and answers', async () => {
    const at = await addresses('a', 'b', 'c')
    const [a, b, c] = [start('a', at, 'b'), start('b', at, 'a'), start('c', at)]
    await meet(a, b)
    a.sendAt('c', at['c']!, heartbeat(1))
    await hears(c, 'a', 1)
    c.send('a', heartbeat(2))
    await hears(a, 'c', 2)
    // The new server dials only the servers in its configuration.
    c.sendAt('b', at['b']!, heartbeat(3))
    await hears(b, 'c', 3)
    b.send('c', heartbeat(4))
    await hears(c, 'b', 4)
    await a.noticed('peer-connected', /connected with c, which `peers` does not name/)
    await b.noticed('peer-connected', /connected with c, which `peers` does not name/)
    expect(told(a, 'peer-connected')).toContain('connected with b')
    expect([a, b, c].flatMap((peer) => told(peer, 'peer-refused'))).toEqual([])
  })

  it('a new server can join when it knows one address', async () => {
    const at = await addresses('a', 'c')
    const [a, c] = [start('a', at), start('c', at, 'a')]
    c.send('a', heartbeat(1))
    await hears(a, 'c', 1)
    a.send('c', heartbeat(2))
    await hears(c, 'a', 2)
  })

  it('a new server has one connection in the end when both ends dial at once', async () => {
    for (let i = 0; i < 5; i++) {
      const at = await addresses('a', 'b')
      const [a, b] = [start('a', at), start('b', at)]
      a.sendAt('b', at['b']!, heartbeat(0))
      b.sendAt('a', at['a']!, heartbeat(0))
      await meet(a, b)
      const said = Array.from({ length: 200 }, (_, i) => i + 1)
      for (const round of said) {
        a.send('b', heartbeat(round))
        b.send('a', heartbeat(round))
      }
      await Promise.all([hears(a, 'b', 200), hears(b, 'a', 200)])
      expect(roundsFrom(a, 'b').filter((round) => round > 0)).toEqual(said)
      expect(roundsFrom(b, 'a').filter((round) => round > 0)).toEqual(said)
      a.stop()
      b.stop()
    }
  })
})

describe('a server that is not of the cluster', () => {
  it.each<[string, Partial<TcpOptions>, Partial<TcpOptions>]>([
    ['is of another cluster [F67]', {}, { cluster: 'other' }],
    ['is of another cluster, with the secret [F67]', { secret }, { secret, cluster: 'other' }],
    ['has another secret [F62]', { secret }, { secret: randomBytes(32) }],
    ['has no secret [F68]', { secret }, {}],
    ['is of another authority [F62]', tls('a'), { tls: authority().issue(['raft://spec/c']) }],
    ['has no certificate [F68]', tls('a'), {}],
  ])(
    'a foreign server that %s is refused by all servers that learn its address',
    async (_, own, others) => {
      const at = await addresses('a', 'c')
      const a = run('a', { a: at['a']! }, { ...own, ...quick })
      const c = run('c', at, { ...others, ...quick })
      c.send('a', heartbeat(1))
      a.sendAt('c', at['c']!, heartbeat(1))
      const refused = /refused|version|connection|cluster|handshake/
      const refusals = (peer: TestPeer): number =>
        peer.notices.filter(({ code, message }) => code !== 'listening' && refused.test(message))
          .length
      await eventually(() => refusals(a) >= 3 && refusals(c) >= 3, 'refusals', {
        instead: () => [a.notices, c.notices],
      })
      for (const peer of [a, c]) {
        expect(peer.received).toEqual([])
        expect(told(peer, 'peer-connected')).toEqual([])
      }
    },
  )

  it('a new server can only have the id that it has proved [F69]', async () => {
    const at = await addresses('a')
    const a = run('a', at, tls('a'))
    await a.noticed('listening')
    const { cert, key } = issue(['raft://spec/c']) as { cert: string; key: string }
    const stranger = closing(await connectRawTls(at['a']!, { ca, cert, key }))
    stranger.sendHello({ from: 'd' })
    expect(await stranger.refused()).toBe('it says that it is "d", but it has proved to be "c"')
    expect(told(a, 'peer-connected')).toEqual([])
  })

  it('a server with the secret cannot pose as the server that it connects to [F66]', async () => {
    const at = await addresses('a')
    const a = run('a', at, { secret, ...quick })
    a.sendAt('c', at['a']!, heartbeat(1))
    await eventually(() => told(a, 'peer-refused').length >= 2, 'refusals')
    expect(a.received).toEqual([])
    expect(told(a, 'peer-refused').join()).toMatch(/the TLS handshake failed/)
  })
})

describe('the address in a message', () => {
  it('the address in a message replaces that in `peers`', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', { a: at['a']!, b: await nowhere() }, { backoff: [60_000, 60_000] })
    const b = run('b', { b: at['b']! })
    await a.noticed('peer-unreachable')
    a.sendAt('b', at['b']!, heartbeat(1))
    await hears(b, 'a', 1)
  })

  it('the address in a message replaces an earlier one', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', { a: at['a']! }, quick)
    const before = run('b', { b: await nowhere() })
    const { message } = await before.noticed('listening')
    a.sendAt('b', /127\.0\.0\.1:\d+/.exec(message)![0], heartbeat(1))
    await hears(before, 'a', 1)
    before.stop()
    const after = run('b', { b: at['b']! })
    await eventually(() => {
      a.sendAt('b', at['b']!, heartbeat(2))
      return roundsFrom(after, 'a').includes(2)
    }, 'b where it is now')
  })

  it('a new address does not disturb a working connection', async () => {
    const at = await addresses('a', 'b')
    // Only `a` dials: of two connections that come up at once, one is closed again.
    const b = run('b', { b: at['b']! }, quick)
    await b.noticed('listening')
    const a = run('a', at, quick)
    await meet(a, b)
    a.sendAt('b', await nowhere(), heartbeat(1))
    await hears(b, 'a', 1)
    await reach(a, b)
    await reach(b, a)
    expect([a, b].flatMap((peer) => told(peer, 'peer-disconnected'))).toEqual([])
    expect(told(a, 'peer-unreachable')).toEqual([])
  })

  it('an address that was known already does not trigger another dial', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', at, { backoff: [60_000, 60_000] })
    await a.noticed('peer-unreachable')
    const b = run('b', { b: at['b']! })
    await b.noticed('listening')
    for (let i = 0; i < 100; i++) {
      a.sendAt('b', at['b']!, heartbeat(1))
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(b.received).toEqual([])
    expect(told(b, 'peer-connected')).toEqual([])
  })

  it.each([
    ['without a port', 'nowhere', /"nowhere" should be HOST:PORT/],
    ['with port 0', '127.0.0.1:0', /should be HOST:PORT/],
    ['with control characters', 'x\n\u001b[31m', /"x\\n\\u001b\[31m" should be HOST:PORT/],
    ['on another machine, without TLS', '10.0.0.1:7000', /should be on this machine/],
  ])(
    'an address %s is reported once, and the message is sent if possible',
    async (_, address, words) => {
      const at = await addresses('a', 'b')
      const [a, b] = [run('a', at), run('b', at)]
      await meet(a, b)
      for (let i = 1; i <= 20; i++) {
        a.sendAt('b', address, heartbeat(i))
        a.sendAt('c', address, heartbeat(i))
      }
      await hears(b, 'a', 20)
      await reach(a, b)
      const bad = told(a, 'bad-message')
      expect(bad).toHaveLength(2)
      expect(bad[0]).toMatch(words)
      expect(bad.map((text) => text.slice(0, 'to b, not dialled'.length))).toEqual([
        'to b, not dialled',
        'to c, not dialled',
      ])
      expect(told(a, 'peer-unreachable')).toEqual([])
      expect(a.error).toBeUndefined()
    },
  )

  it('the address of an invalid server id is reported once', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', at)
    for (let i = 1; i <= 20; i++) a.sendAt('x'.repeat(250), at['b']!, heartbeat(i))
    a.sendAt('', at['b']!, heartbeat(1))
    expect(told(a, 'bad-message')).toHaveLength(2)
    expect(told(a, 'bad-message')[0]).toMatch(
      /not dialled: id "x.*should be a name that a server can have/,
    )
    expect(a.error).toBeUndefined()
  })

  it('an address on another machine is accepted with `insecureTrustNetwork`', async () => {
    const at = await addresses('a')
    const a = run('a', at, { secret })
    // A network that is reserved for examples (RFC 5737).
    a.sendAt('c', '192.0.2.1:7000', heartbeat(1))
    expect(told(a, 'bad-message')).toEqual([])
  })

  it('a server does not dial its own address', async () => {
    const at = await addresses('a', 'b')
    const [a, b] = [run('a', at), run('b', at)]
    a.sendAt('a', at['a']!, heartbeat(1))
    await meet(a, b)
    await meet(a, b)
    expect(told(a, 'peer-refused')).toEqual([])
    expect(a.received).toEqual([])
  })
})

describe('unknownPeers: reject', () => {
  it('a server that `peers` does not name is not dialled, which is reported once', async () => {
    const at = await addresses('a', 'b', 'c')
    const c = run('c', { c: at['c']! })
    await c.noticed('listening')
    const a = run('a', { a: at['a']!, b: await nowhere() }, { unknownPeers: 'reject' })
    const b = run('b', { b: at['b']! })
    for (let i = 1; i <= 10; i++) a.sendAt('c', at['c']!, heartbeat(i))
    a.sendAt('b', at['b']!, heartbeat(1))
    await hears(b, 'a', 1)
    await meet(a, b)
    expect(told(c, 'peer-connected')).toEqual([])
    const about = told(a, 'peer-unreachable').filter((text) => text.startsWith('to c'))
    expect(about).toEqual(['to c: `peers` does not name it'])
  })

  it.each<[string, Partial<TcpOptions>]>([
    ['the secret', { secret }],
    ['a certificate', tls('a')],
  ])('a server that `peers` does not name cannot connect, even with %s [F70]', async (_, own) => {
    const at = await addresses('a', 'c')
    const a = run('a', { a: at['a']! }, { ...own, unknownPeers: 'reject' })
    await a.noticed('listening')
    const c = run('c', at, { ...('secret' in own ? own : tls('c')), ...quick })
    await c.noticed('peer-refused', /c.* is not among the servers that `peers` names/)
    await a.noticed('peer-refused', /"c" is not among the servers that `peers` names/)
    expect([a, c].flatMap((peer) => told(peer, 'peer-connected'))).toEqual([])
  })
})

it('control characters in the id of an unknown server do not reach the log', async () => {
  const at = await addresses('a')
  const a = run('a', at)
  await a.noticed('listening')
  const stranger = closing(await connectRaw(at['a']!))
  stranger.sendHello({ from: `evil\n\u001b[31m${'x'.repeat(60)}` })
  const { message } = await a.noticed('peer-connected', /evil/)
  stranger.leave()
  const farewell = await a.noticed('peer-disconnected', /evil/)
  // eslint-disable-next-line no-control-regex
  for (const text of [message, farewell.message]) expect(text).not.toMatch(/[\u0000-\u001f]/)
})
