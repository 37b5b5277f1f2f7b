import { randomBytes } from 'node:crypto'
import { createServer as createPlainServer } from 'node:net'
import { connect, createServer, type ConnectionOptions, type TLSSocket } from 'node:tls'
import { describe, expect, it } from 'vitest'
import { tcp, type Certificates, type TcpOptions } from '../../../adapters/transport/tcp.ts'
import { testServers } from './harness.ts'
import { authority } from './certificates.ts'
import { clock } from './clock.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { meet, heartbeat, start, type TestPeer } from './testPeer.ts'
import { RawClient, connectRaw, connectRawTls, Wire } from './rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run, closing } = testServers()

const secret = randomBytes(32)
const quick = { backoff: [20, 50] as const }

/** Checks that no message arrived, and no peer was connected. */
function expectNothing(...stations: readonly TestPeer[]): void {
  for (const { received, notices, error } of stations) {
    expect(received).toEqual([])
    expect(notices.map(({ code }) => code)).not.toContain('peer-connected')
    expect(error).toBeUndefined()
  }
}

const portOf = (address: string): number => Number(address.split(':')[1])

const tlsStranger = async (at: string, options: ConnectionOptions): Promise<RawClient> =>
  closing(await connectRawTls(at, options))

describe.each<[string, () => Partial<TcpOptions>]>([
  ['a shared secret', () => ({ secret })],
  ['certificates', () => ({ tls: authority().issue(['raft://spec/a']) })],
])('a peer that hangs up in a TLS handshake with %s', (_, security) => {
  it.each([
    ['is unreachable if it has stopped', true, 'peer-unreachable'],
    ['has refused if it does so again', false, 'peer-refused'],
  ])('%s', async (_, stops, code) => {
    const peers = await addresses('a', 'b')
    const b = createPlainServer((socket) => {
      if (stops) b.close()
      socket.destroy()
    })
    closing(b)
    await new Promise<void>((resolve) => b.listen(portOf(peers['b']!), '127.0.0.1', resolve))
    const a = run('a', peers, security())
    await eventually(() => a.notices.some(({ peer }) => peer === 'b'), 'a notice about b')
    expect(a.notices.find(({ peer }) => peer === 'b')?.code).toBe(code)
  })
})

describe('with a shared secret', () => {
  it.each<[string, Partial<TcpOptions>]>([
    ['another secret [F62]', { secret: randomBytes(32) }],
    ['no secret [F68]', {}],
    ['another cluster [F67]', { secret, cluster: 'other' }],
  ])(
    'a server with %s exchanges no messages, is reported by both ends, and tries again',
    async (_, more) => {
      const peers = await addresses('a', 'b')
      const [a, b] = [run('a', peers, { secret, ...quick }), run('b', peers, { ...quick, ...more })]
      a.send('b', heartbeat(1))
      b.send('a', heartbeat(1))
      const refused = /refused|version|connection|handshake/
      const told = (peer: TestPeer): number =>
        peer.notices.filter(({ code, message }) => code !== 'listening' && refused.test(message))
          .length
      await eventually(() => told(a) >= 3 && told(b) >= 3, 'refusals', {
        instead: () => [a.notices, b.notices],
      })
      expectNothing(a, b)

      b.stop()
      await meet(a, run('b', peers, { secret, ...quick }))
    },
  )

  it('a failed TLS handshake is reported with its likely reason', async () => {
    const peers = await addresses('a', 'b')
    const [a, b] = [run('a', peers, { secret }), run('b', peers, { secret: randomBytes(32) })]
    await a.noticed('peer-refused', /the TLS handshake failed, perhaps because the secret/)
    await b.noticed('peer-refused', /the TLS handshake failed, perhaps because the secret/)
  })

  it('a recorded handshake opens nothing when it is replayed [F65] [bug 65]', async () => {
    const peers = await addresses('a', 'b')
    const port = await freePort()
    const wire = closing(new Wire(port, portOf(peers['a']!)))
    // Only b can dial, so all bytes that it sends go through the proxy.
    const a = run('a', { a: peers['a']!, b: `127.0.0.1:${await freePort()}` }, { secret })
    const b = run('b', { b: peers['b']!, a: `127.0.0.1:${port}` }, { secret })
    await meet(a, b)
    b.send('a', heartbeat(1))
    await eventually(() => a.received.length === 1, 'the heartbeat')
    b.stop()
    await a.noticed('peer-disconnected')
    const before = a.notices.length
    expect(Buffer.concat(wire.recorded).length).toBeGreaterThan(500)
    const stranger = closing(await connectRaw(peers['a']!))
    stranger.write(...wire.recorded)
    await stranger.closed()
    await eventually(
      () => a.notices.slice(before).some(({ code }) => code === 'peer-refused'),
      'a refusal',
    )
    expect(a.received).toHaveLength(1)
    expect(a.notices.slice(before).map(({ code }) => code)).not.toContain('peer-connected')
  })

  it('a connection that is passed on to another server, or back, fails in the handshake [F66]', async () => {
    const peers = await addresses('a', 'b', 'c')
    const refusals = (peer: TestPeer): number =>
      peer.notices.filter((notice) => /the TLS handshake failed/.test(notice.message)).length
    const a = run('a', { a: peers['a']!, b: peers['a']! }, { secret, ...quick })
    await eventually(() => refusals(a) >= 4, 'refusals by itself', { instead: () => a.notices })
    a.stop()
    const nobody = `127.0.0.1:${await freePort()}`
    const c = run('c', { c: peers['c']!, a: nobody }, { secret, ...quick })
    const misled = run('a', { a: peers['a']!, b: peers['c']! }, { secret, ...quick })
    await eventually(() => refusals(misled) >= 2 && refusals(c) >= 2, 'refusals by another')
    expectNothing(a, c, misled)
  })

  it('a server with a certificate in place of the secret is refused', async () => {
    const trusted = authority()
    const { cert, key } = trusted.issue(['raft://spec/b']) as { cert: string; key: string }
    const heard: Buffer[] = []
    const impostor = createServer({ cert, key, ALPNProtocols: ['rxraft/1'] }, (socket) => {
      socket.on('data', (chunk: Buffer) => heard.push(chunk)).on('error', () => undefined)
    }).listen(0, '127.0.0.1')
    closing({ close: () => impostor.close() })
    await eventually(() => impostor.listening, 'the impostor')
    const { port } = impostor.address() as { port: number }
    const peers = { ...(await addresses('a')), b: `127.0.0.1:${port}` }
    const a = run('a', peers, { secret, ...quick })
    await eventually(
      () => a.notices.filter(({ code }) => code === 'peer-refused').length >= 3,
      'refusals',
    )
    expectNothing(a)
    expect(heard).toEqual([])
  })

  it('only TLS 1.3 and only this protocol are accepted [F68]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { secret, idleTimeout: 60_000 })
    await a.noticed('listening')
    const old = { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2', ciphers: 'PSK+HIGH:ALL' } as const
    const psk = { pskCallback: () => ({ psk: randomBytes(32), identity: 'raft://spec/b' }) }
    const stranger = await tlsStranger(peers['a']!, { ...old, ...psk })
    await stranger.closed()
    await a.noticed('peer-refused', /UNSUPPORTED_PROTOCOL/)
    expectNothing(a)
  })
})

describe('with certificates', () => {
  const { ca, issue } = authority()
  const tls = (id: string): { tls: Certificates } => ({ tls: issue([`raft://spec/${id}`]) })

  /** A server `a`, and a raw client with this certificate. */
  async function visit(
    certificates: Partial<Certificates>,
    more: ConnectionOptions = {},
  ): Promise<{ a: TestPeer; stranger: RawClient }> {
    const peers = await addresses('a', 'b', 'c')
    const a = run('a', peers, { ...tls('a'), idleTimeout: 60_000 })
    await a.noticed('listening')
    const { cert, key } = certificates as { cert?: string; key?: string }
    const shown = cert === undefined || key === undefined ? {} : { cert, key }
    const stranger = await tlsStranger(peers['a']!, { ca, ...shown, ...more })
    return { a, stranger }
  }

  it('a server with the right certificate is connected under the id in it', async () => {
    const { a, stranger } = await visit(issue(['raft://spec/b']))
    stranger.sendHello({ from: 'b' })
    await stranger.opened()
    stranger.send(heartbeat(1))
    await eventually(() => a.received.length === 1, 'the heartbeat')
    expect(a.received[0]).toEqual({ from: 'b', to: 'a', message: heartbeat(1) })
  })

  it("a server with another server's certificate is refused [F69]", async () => {
    const { a, stranger } = await visit(issue(['raft://spec/c']))
    stranger.sendHello({ from: 'b' })
    expect(await stranger.refused()).toBe('it says that it is "b", but it has proved to be "c"')
    await a.noticed('peer-refused', /says that it is "b", but it has proved to be "c"/)
    expectNothing(a)
  })

  it.each<[string, readonly string[]]>([
    ['of another cluster [F67]', ['raft://other/b']],
    ['of no server', []],
    ['of two servers', ['raft://spec/b', 'raft://spec/c']],
    ['with a name hidden in another', ['https://x, URI:raft://spec/b, DNS:y']],
  ])('a certificate %s is refused', async (_, uris) => {
    const { a, stranger } = await visit(issue(uris))
    stranger.sendHello({ from: 'b' })
    expect(await stranger.refused()).toMatch(/its certificate belongs to nobody in this cluster/)
    await stranger.closed()
    expectNothing(a)
  })

  it.each<[string, Partial<Certificates>]>([
    ['of another authority [F62]', authority('another').issue(['raft://spec/b'])],
    ['of an authority of the same name [F62]', authority().issue(['raft://spec/b'])],
    ['that has expired [F70]', issue(['raft://spec/b'], { from: -3, to: -1 })],
    ['that is not yet valid', issue(['raft://spec/b'], { from: 1, to: 3 })],
    ['that is missing [F62]', {}],
  ])('a certificate %s is refused before any message is read', async (_, certificates) => {
    const { a, stranger } = await visit(certificates)
    expect(await stranger.refused()).toMatch(/its certificate is refused: [A-Z_]+/)
    await stranger.closed()
    await a.noticed('peer-refused', /its certificate is refused/)
    expect(stranger.frames.map(({ type }) => type)).toEqual(['refuse'])
    expectNothing(a)
  })

  it('TLS sessions are never resumed: each connection shows its certificate [F71]', async () => {
    const { cert, key } = issue(['raft://spec/b']) as { cert: string; key: string }
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { ...tls('a'), idleTimeout: 60_000 })
    await a.noticed('listening')
    const first = await tlsStranger(peers['a']!, { ca, cert, key })
    const tickets = [(first.socket as TLSSocket).getSession()!]
    first.socket.on('session', (ticket: NonSharedBuffer) => tickets.push(ticket))
    first.sendHello({ from: 'b' })
    await first.opened()
    first.send(heartbeat(1))
    await eventually(() => a.received.length === 1, 'the heartbeat')
    // A server that accepted the ticket would ask for no certificate.
    const second = await tlsStranger(peers['a']!, { ca, session: tickets.at(-1)! })
    expect(await second.refused()).toMatch(/its certificate is refused/)
    await second.closed()
  })

  it.each<[string, ConnectionOptions]>([
    ['TLS 1.2 [F68]', { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2' }],
    ['another protocol [F68]', { ALPNProtocols: ['h2'] }],
  ])('%s is refused in the TLS handshake', async (_, options) => {
    const { a, stranger } = await visit(issue(['raft://spec/b']), options)
    await stranger.closed()
    await a.noticed('peer-refused', /the TLS handshake failed/)
    expectNothing(a)
  })

  it('a client that names no protocol is refused after the TLS handshake [F68]', async () => {
    const { cert, key } = issue(['raft://spec/b']) as { cert: string; key: string }
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { ...tls('a') })
    await a.noticed('listening')
    const socket = connect({
      port: portOf(peers['a']!),
      host: '127.0.0.1',
      ca,
      cert,
      key,
      rejectUnauthorized: false,
    })
    const stranger = closing(new RawClient(socket))
    stranger.sendHello({})
    expect(await stranger.refused()).toMatch(/does not speak rxraft\/1/)
    expectNothing(a)
  })

  it('a client without TLS is refused [F62] [F68]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { ...tls('a') })
    await a.noticed('listening')
    const stranger = closing(await connectRaw(peers['a']!))
    stranger.sendHello({})
    await stranger.closed()
    await a.noticed('peer-refused', /the TLS handshake failed/)
    expect(stranger.frames.filter(({ type }) => type === 'welcome')).toEqual([])
    expectNothing(a)
  })

  it('a client that never begins TLS is disconnected in time [F56]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { ...tls('a'), helloTimeout: 150 })
    await a.noticed('listening')
    const stranger = closing(await connectRaw(peers['a']!))
    await stranger.closed()
    await a.noticed('peer-refused', /: no TLS handshake within 150 ms$/)
  })

  it('the scheduler times TLS, and ends only the connection that is late', async () => {
    const peers = await addresses('a', 'b')
    const { scheduler, pass } = clock()
    const a = run('a', peers, {
      ...tls('a'),
      scheduler,
      helloTimeout: 300_000,
      idleTimeout: 600_000,
    })
    await a.noticed('listening')
    const late = closing(await connectRaw(peers['a']!))
    const { cert, key } = issue(['raft://spec/b']) as { cert: string; key: string }
    const b = await tlsStranger(peers['a']!, { ca, cert, key })
    b.sendHello({ from: 'b' })
    await b.opened()
    pass(300_000)
    await late.closed()
    await a.noticed('peer-refused', /: no TLS handshake within 300000 ms$/)
    b.send(heartbeat(1))
    await eventually(() => a.received.length === 1, 'the heartbeat')
  })

  it('a client that completes TLS and sends no hello is disconnected in time [F56]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { ...tls('a'), helloTimeout: 150 })
    await a.noticed('listening')
    const { cert, key } = issue(['raft://spec/b']) as { cert: string; key: string }
    const stranger = await tlsStranger(peers['a']!, { ca, cert, key })
    await stranger.closed()
    await a.noticed('peer-refused', /no handshake within 150 ms/)
    expectNothing(a)
  })

  it('the dialled server, too, must have the id in its certificate [F69]', async () => {
    const peers = await addresses('a', 'b', 'c')
    const c = run('c', { c: peers['c']! }, tls('c'))
    const a = run('a', { a: peers['a']!, b: peers['c']! }, { ...tls('a'), ...quick })
    await a.noticed('peer-refused', /its certificate belongs to c, not to b/)
    expectNothing(a, c)
  })

  it('servers with different authorities refuse each other, and go on trying [F62]', async () => {
    const peers = await addresses('a', 'b')
    const other = authority().issue(['raft://spec/b'])
    const [a, b] = [
      run('a', peers, { ...tls('a'), ...quick }),
      run('b', peers, { tls: other, ...quick }),
    ]
    const refusals = (peer: TestPeer): number =>
      peer.notices.filter(({ code }) => code === 'peer-refused').length
    await eventually(() => refusals(a) >= 3 && refusals(b) >= 3, 'refusals')
    expectNothing(a, b)
    b.stop()
    await meet(a, run('b', peers, { ...tls('b'), ...quick }))
  })

  it('renewed certificates are used without a restart, and invalid ones are not', async () => {
    const peers = await addresses('a', 'b')
    let shown = issue(['raft://spec/b'], { from: -3, to: -1 })
    const a = run('a', peers, { ...tls('a'), ...quick })
    const b = run('b', peers, { tls: () => shown, ...quick })
    await b.noticed('certificate', /this server's certificate ended on/)
    await a.noticed('peer-refused', /CERT_HAS_EXPIRED/)
    shown = issue(['raft://spec/b'])
    await meet(a, b)
    shown = issue(['raft://spec/c'])
    a.stop()
    await meet(run('a', peers, { ...tls('a'), ...quick }), b)
  })

  it('certificates can be given as bytes', async () => {
    const peers = await addresses('a', 'b')
    const bytes = (id: string): { tls: Certificates } => {
      const { ca, cert, key } = tls(id).tls
      const [x, y, z] = [ca, cert, key].map((item) => Uint8Array.from(Buffer.from(item as string)))
      return { tls: { ca: x!, cert: y!, key: z! } }
    }
    await meet(run('a', peers, bytes('a')), run('b', peers, bytes('b')))
  })
})

it('server ids can have any characters, with a secret and with certificates', async () => {
  const { issue } = authority()
  const [x, y] = ['älter, "b"/1', "c's 2%"]
  const at = await addresses('x', 'y')
  const peers = { [x]: at['x']!, [y]: at['y']! }
  const both = (more: (id: string) => Partial<TcpOptions>): [TestPeer, TestPeer] => {
    const make = (id: string): TestPeer =>
      start(id, tcp({ id, cluster: 'ö/ü', listen: peers[id]!, peers, ...more(id) }))
    return [make(x), make(y)]
  }
  const uri = (id: string): string =>
    `raft://${encodeURIComponent('ö/ü')}/${encodeURIComponent(id)}`
  for (const more of [() => ({ secret }), (id: string) => ({ tls: issue([uri(id)]) })]) {
    const stations = both(more)
    await meet(...stations)
    for (const station of stations) station.stop()
  }
})
