import { hkdfSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:tls'
import { firstValueFrom } from 'rxjs'
import { expect, it } from 'vitest'
import { prober, type TcpOptions } from '../../../adapters/transport/tcp.ts'
import { openSocket } from '../../../adapters/transport/tcp/dialer.ts'
import { resolveSettings } from '../../../adapters/transport/tcp/settings.ts'
import { testServers } from './harness.ts'
import { connectRawTls } from './rawClient.ts'
import { meet } from './testPeer.ts'

const { addresses, run, closing } = testServers()

type Secret = NonNullable<TcpOptions['secret']>

const [old, next, other] = ['old', 'next', 'other'].map((it) => it.padEnd(16)) as [
  string,
  string,
  string,
]

const optionsOf = (id: string, secret: Secret): TcpOptions => ({
  id,
  cluster: 'spec',
  listen: '127.0.0.1:0',
  peers: {},
  secret,
})

/** A server that dials nobody, so that a test sees one direction alone. */
async function listener(secret: Secret) {
  const peers = await addresses('a')
  const a = run('a', peers, { secret, answerProbe: () => 'here' })
  await a.noticed('listening')
  return { a, address: peers['a']! }
}

const proberWith = (secret: Secret) => {
  const probe = prober(optionsOf('b', secret))
  return async (address: string) => (await firstValueFrom(probe(address, ''))).text
}

it.each<[Secret, Secret]>([
  [old, [old, next]],
  [old, [next, old]],
  [[old, next], old],
  [[old, next], next],
  [
    [other, next],
    [old, next],
  ],
  [[undefined, '', next], next],
])('a server with %j reaches one with %j', async (own, theirs) => {
  const { a, address } = await listener(theirs)
  expect(await proberWith(own)(address)).toBe('here')
  // The longest id leaves the least room for a key id.
  const id = 'b'.repeat(250 - 'raft://spec/'.length)
  await meet(a, run(id, { ...(await addresses(id)), a: address }, { secret: own }))
})

it.each<[Secret, Secret]>([
  [other, [old, next]],
  [[old, other], next],
])('a server with %j is refused by one with %j', async (own, theirs) => {
  const { address } = await listener(theirs)
  await expect(proberWith(own)(address)).rejects.toThrow('perhaps because the secret')
})

const keyOf = (secret: string): Buffer =>
  Buffer.from(hkdfSync('sha256', secret, 'rxraft/1 psk', 'raft://spec/b raft://spec/a', 32))

const ciphers = 'TLS_AES_128_GCM_SHA256'

it('a server without key ids connects with the first secret of a list', async () => {
  const { a, address } = await listener([old, next])
  const pskCallback = () => ({ psk: keyOf(old), identity: 'raft://spec/b' })
  const b = closing(await connectRawTls(address, { ciphers, pskCallback }))
  b.sendHello({ from: 'b' })
  await a.noticed('peer-connected')
})

it.each<[Secret, number]>([
  [old, 1],
  [[next, old], 4],
])(
  'with %j, a server without key ids is reached in %i handshakes, then in one',
  async (secret, count) => {
    const identities: string[] = []
    const server = createServer({
      ciphers,
      ALPNProtocols: ['rxraft/1'],
      pskCallback: (_, identity) => {
        identities.push(identity)
        return identity === 'raft://spec/b' ? keyOf(old) : null
      },
    })
    server.on('secureConnection', (socket) => socket.on('error', () => undefined).resume())
    await once(closing(server).listen(0, '127.0.0.1'), 'listening')
    const address = { host: '127.0.0.1', port: (server.address() as { port: number }).port }
    const socket$ = openSocket({ id: 'a' }, address, resolveSettings(optionsOf('b', secret)))
    for (const expected of [count, count + 1]) {
      ;(await firstValueFrom(socket$)).destroy()
      expect(identities).toHaveLength(expected)
    }
  },
)
