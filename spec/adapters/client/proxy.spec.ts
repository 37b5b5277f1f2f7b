import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { WebSocket, type ClientOptions } from 'ws'
import { SUBPROTOCOL } from '../../../adapters/client/protocol/webSocketStream.ts'
import {
  serveWebSockets,
  type Caller,
  type ServeWebSocketsOptions,
} from '../../../adapters/client/websocket.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { Nginx, WEB_SOCKET_LINES, type NginxOptions } from '../../../tools/rig/nginx.ts'
import { Stores } from '../../docs/remedies/stores.ts'
import { authority } from '../transport/certificates.ts'
import { clientOf, dialOnce, TestCluster } from './harness.ts'

const GUIDE = /### Behind a proxy.*?```nginx(.*?)```/s.exec(
  readFileSync('docs/guide/clients.md', 'utf8'),
)![1]!
const tls = authority().issue([])
const login = { checkRequest: () => undefined }

/** To a server, this machine's network address is that of another host. */
const own = Object.values(networkInterfaces())
  .flat()
  .find((item) => item?.family === 'IPv4' && !item.internal)?.address

type Options = Partial<ServeWebSocketsOptions<number, string, string>>

const pageOf = (nginx: Nginx, more: ClientOptions = {}) =>
  class extends WebSocket {
    constructor(url: string, protocols: string[]) {
      const trust = { ca: tls.ca as string, checkServerIdentity: () => undefined as never }
      super(url, protocols, { ...trust, origin: nginx.origin, ...more })
    }
  }

/** Starts a server at an IP address or a Unix socket, and nginx before it. */
async function behindNginx(at: string, options: Options, proxy: Partial<NginxOptions> = { tls }) {
  const { node } = await (await TestCluster.open('a')).leader()
  const isUnix = at.startsWith('/')
  const server = createServer().listen(isUnix ? { path: at } : { host: at, port: 0 })
  await once(server, 'listening')
  const addresses = new Set<string | undefined>()
  const allow = { command: (_: number, { address }: Caller) => addresses.add(address).size > 0 }
  const all = { cluster: 'shop', server, allow, helloTimeout: 60_000, ...options }
  const serving = serveWebSockets(node, all).subscribe()
  const upstreams = [isUnix ? `unix:${at}` : `${at}:${(server.address() as AddressInfo).port}`]
  const nginx = await Nginx.start({ upstreams, location: GUIDE, ...proxy })
  onTestFinished(async () => {
    serving.unsubscribe()
    server.close()
    await nginx.stop()
  })
  const page = (more?: ClientOptions) => pageOf(nginx, more)
  const url = `${nginx.origin}/clients`
  return {
    nginx,
    addresses,
    client: (more?: ClientOptions) => clientOf({ servers: [url], WebSocket: page(more) }),
    dial: (more?: ClientOptions) => dialOnce(url, { WebSocket: page(more) }),
    /** Opens WebSockets that send no hello. */
    stall: (length: number) =>
      Promise.all(
        Array.from({ length }, () => {
          const socket = new (page())(url, [SUBPROTOCOL])
          onTestFinished(() => socket.terminate())
          return once(socket, 'open')
        }),
      ),
  }
}

const VISITOR = { localAddress: '127.0.0.7', headers: { 'x-forwarded-for': '192.0.2.1' } }

describe.runIf(process.platform === 'linux')('behind nginx', () => {
  it('a page needs no option with a proxy on the same host, and outlasts its reload', async () => {
    const site = await behindNginx('127.0.0.1', {})
    const client = site.client(VISITOR)
    await client.apply(1)
    await site.nginx.reload({ balance: 'ip_hash' })
    expect(await client.apply(1)).toBe('counted to 2')
    expect([...site.addresses]).toEqual(['127.0.0.1'])
    expect((await site.dial({ origin: 'https://other.example' }))?.code).toBe('peer-refused')
  })

  it('a page is refused until the proxy sends X-Forwarded-Host, as the refusal says', async () => {
    const site = await behindNginx('127.0.0.1', {}, { location: WEB_SOCKET_LINES })
    expect((await site.dial())?.message).toContain('in X-Forwarded-Host')
    await site.nginx.reload({ location: GUIDE })
    expect(await site.dial()).toBeUndefined()
  })

  it('unfinished handshakes beyond 32 from one visitor are refused, and keep no other out', async () => {
    const site = await behindNginx('127.0.0.1', {}, {})
    await site.stall(31)
    expect(await site.dial()).toBeUndefined()
    await site.stall(1)
    expect(await site.dial({ headers: VISITOR.headers })).toMatchObject({ code: 'accept-failed' })
    expect(await site.dial(VISITOR)).toBeUndefined()
  })

  it('a proxy that names no visitors does not count as one', async () => {
    const location = `${WEB_SOCKET_LINES} proxy_set_header Host $http_host;`
    const site = await behindNginx('127.0.0.1', {}, { location })
    await site.stall(130)
    expect(await site.dial()).toBeUndefined()
  })

  it('`trustProxy: true` admits a proxy at a Unix socket', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'rxraft-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const site = await behindNginx(join(directory, 'app'), { ...login, trustProxy: true })
    await site.client(VISITOR).apply(1)
    expect([...site.addresses]).toEqual(['127.0.0.7'])
  })

  describe.skipIf(own === undefined)('on another host', () => {
    const trustProxy = [own!]

    it("`trustProxy` admits a page, and gives checks the visitor's address", async () => {
      const site = await behindNginx(own!, { ...login, trustProxy })
      await site.client(VISITOR).apply(1)
      expect([...site.addresses]).toEqual(['127.0.0.7'])
      expect((await site.dial({ origin: 'https://other.example' }))?.code).toBe('peer-refused')
    })

    it('`rxraft serve` logs that it needs --trust-proxy, and then admits a page with its secret', async () => {
      const stores = await Stores.open()
      const [file, secret] = [join(stores.root, 'secret'), 'a secret that is long enough']
      writeFileSync(file, secret)
      const http = stores.http('a').replace('127.0.0.1', own!)
      const location = `${GUIDE} proxy_set_header Host kv.example;`
      const nginx = await Nginx.start({ upstreams: [http], location, tls })
      onTestFinished(() => nginx.stop())
      const WebSocket = pageOf(nginx, { headers: { 'accept-language': 'en' } })
      const dial = () =>
        dialOnce(`${nginx.origin}/clients`, { cluster: 'rxraft', secret, WebSocket })
      const flags = `--member a=${stores.peer('a')},http://${http} --http ${http} --http-open --clients-secret-file ${file}`
      await stores.start('a', flags)
      await eventually(async () => (await dial())?.code === 'peer-refused')
      await dial()
      expect(stores.lines('a', 'clients-refused').map(({ message }) => message)).toEqual([
        expect.stringContaining('--trust-proxy'),
      ])
      await stores.start('a', `${flags} --trust-proxy ${own}`)
      await eventually(async () => (await dial()) === undefined)
    })

    it.each<[string, Options, Partial<NginxOptions>, string]>([
      ['without `trustProxy`', login, { tls }, 'that has TLS in `trustProxy`'],
      ['through another proxy', { ...login, trustProxy: ['2001:db8::1'] }, { tls }, 'need wss://'],
      ['without TLS', { ...login, trustProxy }, {}, 'use TLS at the proxy'],
      ['by a server without a login', { trustProxy }, { tls }, 'need a secret'],
      ['by `checkRequest`', { trustProxy, checkRequest: () => 'log in' }, { tls }, 'log in'],
    ])('a page is refused %s', async (_, options, proxy, text) => {
      const site = await behindNginx(own!, options, proxy)
      expect((await site.dial())?.message).toContain(text)
    })
  })
})
