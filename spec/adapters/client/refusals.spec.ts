import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { firstValueFrom, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { readWelcome } from '../../../adapters/client/protocol/refusals.ts'
import { admitClient } from '../../../adapters/client/serve/admit.ts'
import type { ClientRefusal } from '../../../adapters/client/serve/clientRefusal.ts'
import { resolveListenerConfig } from '../../../adapters/client/serve/listenerConfig.ts'
import { serveWebSockets, type ServeWebSocketsOptions } from '../../../adapters/client/websocket.ts'
import { FrameReader, type Frame } from '../../../adapters/net/frame.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import { metrics, prometheusText } from '../../../node/metrics/index.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { libraryOf } from '../../../tools/rig/released.ts'
import { clientOf, connectRaw, dialOnce, HELLO, TestCluster } from './harness.ts'

type Options = Partial<ServeWebSocketsOptions<number, string, string>>
import { ALL } from './allowRig.ts'

const old = await libraryOf()

const secret = 'a secret that is long enough'
const LONG = `"log in" ${'first '.repeat(100)}`

async function open(options: Options, serve = serveWebSockets) {
  const logged: string[] = []
  const log = ({ code, message }: Notice) =>
    void (code === 'clients-refused' && logged.push(message))
  const { node } = await (await TestCluster.open('a', {}, { log })).leader()
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const serving = serve(node, {
    cluster: 'shop',
    server,
    allow: ALL,
    ...options,
  }).subscribe()
  onTestFinished(() => (serving.unsubscribe(), void server.close()))
  const address = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/clients`
  return { node, server, address, logged }
}

const pageOf = (origin: string) => ({
  WebSocket: class extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols, { origin })
    }
  },
})

/** A clock that moves only with `advance`. */
class Clock extends VirtualTimeScheduler {
  advance(ms: number): void {
    this.maxFrames = this.frame + ms
    this.flush()
    this.frame = this.maxFrames
  }
}

const throws = { checkRequest: () => Promise.reject(new Error('private')) }
const hangs = { checkRequest: () => new Promise<never>(() => {}), helloTimeout: 10 }

describe.each<[string, Options, object, string, string, string, string?]>([
  ['a login', { checkRequest: () => LONG }, {}, 'login', 'peer-refused', LONG],
  [
    'a login with the text of a full server',
    { checkRequest: () => '1 clients are connected already' },
    {},
    'login',
    'peer-refused',
    '1 clients',
  ],
  ['a secret', { secret }, { secret: `${secret}!` }, 'login', 'peer-refused', 'secret is wrong'],
  [
    'an origin',
    {},
    pageOf('https://a.example'),
    'origin',
    'peer-refused',
    'Forwarded-Host',
    '`origins`',
  ],
  [
    '`maxClients`',
    { maxClients: 1 },
    {},
    'full',
    'accept-failed',
    '1 clients',
    'raise `maxClients`',
  ],
  [
    'descriptors',
    { maxDescriptors: 1 },
    {},
    'full',
    'accept-failed',
    'too many conn',
    '`maxDescriptors`',
  ],
  ['a check that throws', throws, {}, 'checkFailed', 'peer-unreachable', 'checkRequest threw'],
  ['a slow check', hangs, {}, 'checkFailed', 'peer-unreachable', 'checkRequest has not answered'],
])('a refusal because of %s', (_, options, client, reason, code, text, advice) => {
  async function refusing() {
    const site = await open(options)
    if (options.maxClients) await dialOnce(site.address)
    return site
  }

  it('tells the client its cause, is counted, and logs its remedy once', async () => {
    const { node, address, logged } = await refusing()
    await dialOnce(address, client)
    const failure = await dialOnce(address, client)
    expect(failure?.code).toBe(code)
    expect(failure?.message).toContain(text)
    expect(failure?.message).not.toContain('private')
    const counts = Object.entries(node.tools.clients.refused)
    expect(counts.filter(([, count]) => count > 0)).toEqual([[reason, 2]])
    expect(logged).toEqual(advice ? [expect.stringContaining(advice)] : [])
  })
})

it('a call to a full server fails with Overloaded, or waits until a client leaves', async () => {
  const sites = await TestCluster.open('a', { maxClients: 1 })
  const first = sites.client()
  await first.apply(1)
  const second = sites.client({ backoff: [1, 10] })
  const waiting = second.apply(1)
  await eventually(() => sites.all[0]!.node.tools.clients.refused.full > 1)
  await expect(second.read('', { timeout: 1 })).rejects.toMatchObject({
    code: 'overloaded',
    retryable: true,
  })
  first.close()
  expect(await waiting).toBe('counted to 2')
})

it('a client shows its token to a server of 0.9, and knows when that is full', async () => {
  const allow = {
    query: (_: string, { token }: { token?: string | undefined }) => token === 'a.b+c',
  }
  const { address } = await open({ WebSocketServer, allow, maxClients: 1 }, old.serveWebSockets)
  expect(await clientOf({ servers: [address], token: () => 'a.b+c' }).read('')).toBe(0)
  expect((await dialOnce(address))?.code).toBe('accept-failed')
  expect((await dialOnce(address, { cluster: 'bank' }))?.code).toBe('peer-refused')
})

it('a server that closes during a handshake says so, and the client may try again', async () => {
  const site = await open({ checkRequest: (): undefined => void site.server.close() })
  const failure = await dialOnce(site.address)
  expect(failure).toMatchObject({
    code: 'peer-unreachable',
    message: 'it refused the connection: this server stops',
  })
})

it('an outvoted server is no failed login', () => {
  const reader = new FrameReader(1024)
  try {
    const state = { clients: 0, isOutvoted: true, isClosing: false }
    admitClient({ ...HELLO, incarnation: '1' }, resolveListenerConfig({ cluster: 'shop' }), state)
  } catch (refusal) {
    reader.push((refusal as ClientRefusal).frame)
  }
  expect(() => readWelcome(reader.next() as Frame)).toThrow(
    expect.objectContaining({ code: 'peer-unreachable' }),
  )
})

it('a server that hangs up during the TLS handshake is no failed login', async () => {
  const sites = await TestCluster.open('a', { secret, maxDescriptors: 1 })
  expect((await dialOnce(sites.addresses[0]!, { secret }))?.code).toBe('peer-unreachable')
})

it('made-up origins fill no log, and a problem is logged again after an hour without it', async () => {
  const scheduler = new Clock()
  const { address, logged } = await open({ scheduler })
  for (let i = 0; i < 12; i++) await dialOnce(address, pageOf(`https://${i}.example`))
  expect(logged).toHaveLength(10)
  scheduler.frame += 3_600_000
  await dialOnce(address, pageOf('https://0.example'))
  expect(logged).toHaveLength(11)
})

describe.each([
  ['the defaults admit', {}, true],
  ['a short `helloTimeout` refuses', { helloTimeout: 1_000 }, false],
])(
  'at a round trip of 1.5 s, and 1 s in the queue of a slow link, %s',
  (_, options, isAdmitted) => {
    it('a page with a secret', async () => {
      const scheduler = new Clock()
      const { address } = await open({ ...options, secret, scheduler })
      class Slow extends WebSocket {
        override send(bytes: Uint8Array): void {
          scheduler.advance(2_500)
          super.send(bytes)
        }
      }
      const failure = await dialOnce(address, { secret, WebSocket: Slow })
      expect(failure?.code).toBe(isAdmitted ? undefined : 'peer-unreachable')
    })

    it('the TLS handshake of a client over TCP', async () => {
      const scheduler = new Clock()
      const site = await (await TestCluster.open('a', { ...options, secret, scheduler })).leader()
      connectRaw(site)
      await dialOnce(site.address, { secret })
      scheduler.advance(5_000)
      expect(site.node.tools.clients.refused.handshake).toBe(isAdmitted ? 0 : 1)
    })
  },
)

it('the metrics count clients and live queries while they last, and refusals from their start', async () => {
  const { node, address } = await open({})
  await dialOnce(address, { cluster: 'bank' })
  let text = ''
  const measuring = metrics(node, { period: 10 }).subscribe((it) => (text = prometheusText(it)))
  onTestFinished(() => measuring.unsubscribe())
  const shows = (line: string) => eventually(() => text.includes(`\nrxraft_${line}\n`), line)
  await dialOnce(address, { cluster: 'bank' })
  const client = clientOf({ servers: [address] })
  await firstValueFrom(client.liveQuery('ends'))
  for (const query of 'ab') client.liveQuery(query).subscribe({ error: () => undefined })
  for (const line of [
    'clients 1',
    'client_live_queries 2',
    'client_refusals_total{reason="login"} 1',
  ])
    await shows(line)
  client.close()
  for (const line of ['clients 0', 'client_live_queries 0']) await shows(line)
})
