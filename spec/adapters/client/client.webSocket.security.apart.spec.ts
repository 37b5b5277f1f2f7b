import { createServer, type IncomingHttpHeaders } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { networkInterfaces } from 'node:os'
import { firstValueFrom } from 'rxjs'
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { WebSocket, WebSocketServer, type ClientOptions } from 'ws'
import { connect } from '../../../adapters/client.ts'
import { connect as connectInBrowser } from '../../../adapters/client/browser.ts'
import { AuthenticationFailed } from '../../../adapters/client/protocol/errors.ts'
import { isOriginAllowed } from '../../../adapters/client/serve/upgradeRules.ts'
import {
  dialWith,
  webSocketConnector,
} from '../../../adapters/client/connect/webSocketConnector.ts'
import { createHmacAuth } from '../../../adapters/client/protocol/hmacAuth.ts'
import { resolveClientConfig } from '../../../adapters/client/connect/clientConfig.ts'
import { resolveEndpoints } from '../../../adapters/client/connect/endpoint.ts'
import { SUBPROTOCOL } from '../../../adapters/client/protocol/webSocketStream.ts'
import { serveWebSockets, type ServeWebSocketsOptions } from '../../../adapters/client/websocket.ts'
import { frame } from '../../../adapters/net/frame.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { raft } from '../../../node/main.ts'
import { authority } from '../transport/certificates.ts'
import { clientOf, HELLO, TestCluster, connectRaw, useWire, type TestServer } from './harness.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'
import { memory } from 'rxraft/storage/memory'

beforeAll(() => useWire('ws'))

const secret = 'a secret that is long enough'

/** A WebSocket class that sends the origin of a page, as a browser does. */
const onPageOf = (origin: string) =>
  class extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols, { origin })
    }
  }

const said = ({ notices }: TestServer): string[] => notices.map(({ message }) => message)

describe('a shared secret', () => {
  it('WebSocket clients and servers with the same secret accept each other', async () => {
    const client = (await TestCluster.open('abc', { secret })).client({ secret })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })

  it.each([
    ['another secret', { secret: 'another that is long enough' }, 'the secret is wrong'],
    ['no secret', {}, 'it asks for a secret, and this client has none'],
    ['another cluster', { secret, cluster: 'bank' }, 'it asks for cluster "bank/clients"'],
  ])('a WebSocket client with %s is refused at once, and told why', async (_, options, reason) => {
    const client = (await TestCluster.open('a', { secret })).client(options)
    const refused = expect(firstValueFrom(client.propose(1))).rejects
    await refused.toBeInstanceOf(AuthenticationFailed)
    await refused.toThrow(reason)
  })

  it('a client with a secret refuses a server without it', async () => {
    const client = (await TestCluster.open('a')).client({ secret })
    const refused = expect(firstValueFrom(client.propose(1))).rejects
    await refused.toBeInstanceOf(AuthenticationFailed)
    await refused.toThrow('it does not know the secret')
  })

  it('the secret is never sent, and a recorded proof opens nothing', async () => {
    const [site] = (await TestCluster.open('a', { secret })).all
    const challenges = [1, 2].map(async () => {
      const stranger = connectRaw(site!)
      stranger.sendHello({ ...HELLO, incarnation: 'the same' })
      const { head } = await stranger.received('challenge')
      stranger.write(frame('proof', head))
      expect(await stranger.refused()).toBe('\0the secret is wrong')
      return Buffer.from(head).toString('hex')
    })
    expect(new Set(await Promise.all(challenges)).size).toBe(2)
  })

  it('a client has to prove that it knows the secret before the server accepts anything else', async () => {
    const [site] = (await TestCluster.open('a', { secret })).all
    const stranger = connectRaw(site!)
    stranger.sendHello(HELLO)
    await stranger.received('challenge')
    stranger.write(frame('message', new Uint8Array(24)))
    await stranger.closed()
    await eventually(() => said(site!).find((text) => text.includes('message instead of proof')))
  })
})

describe('a page', () => {
  it.each([
    ['that says nothing of its origin', undefined, true],
    ['from where the server is', 'http://shop.example:8001', true],
    ['from there, behind something that speaks TLS', 'https://shop.example:8001', true],
    ['of an origin that is named', 'https://page.example', true],
    ['from another port', 'http://shop.example:8002', false],
    ['from another host', 'http://evil.example:8001', false],
    ['from a host that begins alike', 'http://shop.example:8001.evil.example', false],
    ['of no origin', 'null', false],
  ])('whether a page %s (%s) may connect', (_, origin, expected) => {
    expect(isOriginAllowed({ origin, host: 'Shop.example:8001' }, ['https://page.example'])).toBe(
      expected,
    )
  })

  it.each([
    ['https://shop.example', 'shop.example:443', true],
    ['http://shop.example', 'shop.example:80', true],
    ['http://shop.example', 'shop.example:443', false],
    ['https://shop.example:8443', 'shop.example:443', false],
  ])('whether a page of %s may connect if a proxy names the host %s', (origin, host, expected) => {
    expect(isOriginAllowed({ origin, host }, [])).toBe(expected)
  })

  it('a page of another origin is refused, and told why', async () => {
    const sites = await TestCluster.open('a')
    const client = sites.client({ WebSocket: onPageOf('http://evil.example') })
    const refused = expect(firstValueFrom(client.propose(1))).rejects
    await refused.toBeInstanceOf(AuthenticationFailed)
    await refused.toThrow('pages of "http://evil.example" must not connect')
  })

  it.each([
    ['a public name', 'evil.example', {}, {}, 'add it to `origins`'],
    ['a name in `origins`', 'shop.example', { origins: ['http://shop.example'] }, {}, 'counted'],
    ['a name with a login', 'shop.example', { checkRequest: () => undefined }, {}, 'counted'],
    ['a name of a proxy', 'shop.example', {}, { 'x-forwarded-for': '127.0.0.1' }, 'counted'],
    ['a private name', 'shop.localhost', {}, {}, 'counted'],
  ])('a page reaches this machine under %s', async (_, host, options, more, words) => {
    class Rebound extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols, { origin: `http://${host}`, headers: { host, ...more } })
      }
    }
    const client = (await TestCluster.open('a', options)).client({ WebSocket: Rebound })
    expect(await client.apply(2).catch(String)).toContain(words)
  })

  it('a page of an origin in the option `origins` is accepted', async () => {
    const sites = await TestCluster.open('a', { origins: ['https://page.example'] })
    const client = sites.client({ WebSocket: onPageOf('https://page.example') })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })

  it('the option `checkRequest` can refuse a request by its headers', async () => {
    const checkRequest = ({ headers }: { headers: IncomingHttpHeaders }) => {
      if (headers.cookie === 'user=') throw new Error('a cookie that is none')
      return headers.cookie === 'user=alice' ? undefined : 'nobody is logged in'
    }
    const sites = await TestCluster.open('a', { checkRequest })
    const refused = expect(firstValueFrom(sites.client().propose(1))).rejects
    await refused.toThrow('nobody is logged in')
    const site = sites.all[0]!
    class OfNobody extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols, { headers: { cookie: 'user=' } })
      }
    }
    const asking = new OfNobody(site.address, [SUBPROTOCOL])
    await new Promise((resolve) => asking.on('close', resolve))
    expect(said(site)).toContainEqual(expect.stringContaining('a cookie that is none'))
    class OfAlice extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols, { headers: { cookie: 'user=alice' } })
      }
    }
    const client = sites.client({ WebSocket: OfAlice })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })
})

describe('an address', () => {
  it.each([
    ['ws://10.0.0.1:9001', {}, 'wss://, or on this machine'],
    ['ws://shop.example/clients', { secret }, 'wss://, or on this machine'],
    [
      'wss://a.example',
      { tls: authority().issue(['raft://shop%2Fclients/x']) },
      'certificates are for TCP',
    ],
    ['wss://', {}, "a URL such as 'wss://shop.example/clients'"],
    ['wss://shop.example/#clients', {}, 'a URL such as'],
    ['wss://alice:word@shop.example/', {}, 'a URL such as'],
  ])('connect() refuses the address %s with %j', (address, options, expected) => {
    const wrong = () => clientOf({ servers: [address], ...options })
    expect(wrong).toThrow(ConfigError)
    expect(wrong).toThrow(expected)
  })

  it.each(['wss://shop.example/clients', 'ws://localhost:1', 'ws://127.3.2.1:1', 'ws://[::1]:1'])(
    'connect() accepts the address %s',
    (address) => void clientOf({ servers: [address] }),
  )

  it('connect() accepts ws:// to other machines with `insecureTrustNetwork`', () => {
    clientOf({ servers: ['ws://10.0.0.1:9001'], insecureTrustNetwork: true })
  })

  it("connect() uses the runtime's WebSocket class, and that of ws where there is none", async () => {
    onTestFinished(() => void vi.unstubAllGlobals())
    const options = { servers: (await TestCluster.open('a')).addresses, cluster: 'shop' }
    vi.stubGlobal('WebSocket', undefined)
    const client = connect(options)
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
    client.close()
    vi.stubGlobal('WebSocket', onPageOf('http://runtime.example'))
    const other = connect(options)
    await expect(other.apply(1)).rejects.toThrow('runtime.example')
    other.close()
  })

  it.each([
    ['/clients', 'https://shop.example/cart?a#b', 'wss://shop.example/clients'],
    ['./clients', 'https://shop.example:8443/app/', 'wss://shop.example:8443/app/clients'],
    ['/clients', 'http://shop.example:5173/', 'ws://shop.example:5173/clients'],
    ['/clients', 'blob:https://shop.example/1-2', 'wss://shop.example/clients'],
    ['HTTPS://shop.example/clients?a', undefined, 'wss://shop.example/clients?a'],
    ['http://localhost:81/clients', undefined, 'ws://localhost:81/clients'],
    ['http:9001', undefined, undefined],
    ['/clients', undefined, /a path works only in a page/],
    ['/clients', 'file:///page.html', /a path works only in a page/],
    ['//other.example/clients', 'http://shop.example/', /or on this machine/],
    ['http://shop.example/clients', 'https://shop.example/', /or on this machine/],
  ])('the address %s in the page %s gives %s', (address, href, expected) => {
    onTestFinished(() => void vi.unstubAllGlobals())
    vi.stubGlobal('location', href && { href })
    const config = resolveClientConfig({ cluster: 'shop' })
    const read = () => webSocketConnector(config, createHmacAuth, dialWith(WebSocket))(address)
    if (expected instanceof RegExp) expect(read).toThrow(expected)
    else expect(read()?.name).toBe(expected)
  })

  it('connect() refuses TCP addresses in a browser', () => {
    const wrong = () => connectInBrowser({ servers: ['127.0.0.1:1'], cluster: 'shop', WebSocket })
    expect(wrong).toThrow('ws:// or wss:// in a browser, which has no TCP')
  })

  it("a client does not follow a server's hint from a protected connection to an unprotected one", () => {
    const find = webSocketConnector(
      resolveClientConfig({ cluster: 'shop' }),
      createHmacAuth,
      dialWith(WebSocket),
    )
    const { locate } = resolveEndpoints(find, ['wss://a.example/clients'])
    expect(locate('wss://b.example/clients').name).toBe('wss://b.example/clients')
    expect(() => locate('ws://127.0.0.1:8001/clients')).toThrow('one of the kind wss')
    expect(() => locate('127.0.0.1:9001')).toThrow(ConfigError)
  })
})

describe('over wss://', () => {
  it('a server with its own HTTPS port is reached at wss://', async () => {
    const { ca, issue } = authority()
    const { cert, key } = issue([])
    const sites = await TestCluster.open('a', { https: { cert, key } })
    class Trusting extends WebSocket {
      constructor(url: string, protocols: string[]) {
        const options: ClientOptions = { ca, checkServerIdentity: () => undefined as never }
        super(url.replace('ws://', 'wss://'), protocols, options)
      }
    }
    const client = sites.client({ WebSocket: Trusting })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })
})

const node = () =>
  raft({
    id: 'a',
    machine: { initial: 0, apply: (n: number) => [n, n] as const },
    storage: memory(),
  })

describe('an option that cannot be', () => {
  it.each<[string, object, string]>([
    ['beyond this machine', { listen: '0.0.0.0:0' }, 'listen is "0.0.0.0:0"'],
    ['in plain text', { listen: '0.0.0.0:0', secret }, 'unless there are `https` and `secret`'],
    ['a secret that is short', { secret: 'short' }, 'secret is "5 bytes long"'],
    ['a path that is none', { path: 'clients' }, 'path is "clients"'],
    ['an origin with a path', { origins: ['https://page.example/'] }, 'origins is'],
    ['no class', { WebSocketServer: {} }, 'the class of the package ws'],
    ['two servers', { server: createServer() }, 'one of the two'],
    ['nobody', { maxClients: 0 }, 'maxClients is 0'],
  ])('serveWebSockets() refuses %s', (_, options, expected) => {
    const wrong = () =>
      serveWebSockets(node(), {
        allow: ALLOW_ALL,
        cluster: 'shop',
        listen: '127.0.0.1:0',
        WebSocketServer,
        ...options,
      })
    expect(wrong).toThrow(ConfigError)
    expect(wrong).toThrow(expected)
  })
})

/** An address of this machine that other machines can reach, if there is one. */
const own = Object.values(networkInterfaces())
  .flat()
  .find((item) => item?.family === 'IPv4' && !item.internal)?.address

describe.skipIf(own === undefined)(
  "from another machine, as this machine's own network address counts",
  () => {
    async function visit(
      options: Partial<ServeWebSocketsOptions<unknown>>,
      client: object = {},
      https = false,
    ) {
      const { ca, issue } = authority()
      const { cert, key } = issue([]) as { readonly cert: string; readonly key: string }
      const server = https ? createSecureServer({ cert, key }) : createServer()
      await new Promise<void>((resolve) => server.listen(0, own, resolve))
      const { port } = server.address() as { readonly port: number }
      const started = node()
      const serving = serveWebSockets(started, {
        allow: ALLOW_ALL,
        cluster: 'shop',
        server,
        WebSocketServer,
        ...options,
      }).subscribe()
      const running = started.connect()
      onTestFinished(() => {
        serving.unsubscribe()
        running.unsubscribe()
        server.close()
      })
      class Trusting extends WebSocket {
        constructor(url: string, protocols: string[]) {
          super(url, protocols, { ca, checkServerIdentity: () => undefined as never })
        }
      }
      return clientOf({
        servers: [`${https ? 'wss' : 'ws'}://${own}:${port}/clients`],
        WebSocket: Trusting,
        insecureTrustNetwork: !https,
        ...client,
      })
    }

    it('WebSockets without TLS are refused, even with the secret', async () => {
      const client = await visit({ secret }, { secret })
      const refused = expect(firstValueFrom(client.propose(1))).rejects
      await refused.toThrow('connections from other machines need wss://')
    })

    it('WebSockets without a secret are refused', async () => {
      const client = await visit({}, {}, true)
      const refused = expect(firstValueFrom(client.propose(1))).rejects
      await refused.toThrow('connections from other machines need a secret')
    })

    it('WebSockets with TLS and the secret are accepted', async () => {
      const client = await visit({ secret }, { secret }, true)
      expect(await firstValueFrom(client.propose(2))).toMatchObject({ index: 3 })
    })

    it('all WebSockets are accepted with `insecureTrustNetwork`', async () => {
      const client = await visit({ insecureTrustNetwork: true })
      expect(await firstValueFrom(client.propose(2))).toMatchObject({ index: 3 })
    })
  },
)
