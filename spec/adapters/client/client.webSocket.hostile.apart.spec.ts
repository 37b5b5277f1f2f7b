import { createServer } from 'node:http'
import { connect as dial } from 'node:net'
import { firstValueFrom } from 'rxjs'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { MESSAGE_BYTES, SUBPROTOCOL } from '../../../adapters/client/protocol/webSocketStream.ts'
import { serveWebSockets } from '../../../adapters/client/websocket.ts'
import { frame } from '../../../adapters/net/frame.ts'
import { raft } from '../../../node/main.ts'
import { clientOf, dialOnce, TestCluster, connectRaw, useWire, type TestServer } from './harness.ts'
import { liveBufferBytes } from '../../support/memory.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'
import { memory } from 'rxraft/storage/memory'

beforeAll(() => useWire('ws'))

const said = ({ notices }: TestServer): string[] => notices.map(({ message }) => message)

/** Sends bytes to a server, and returns its answer. */
async function ask({ address }: TestServer, text: string): Promise<string> {
  const [, host, port] = /([\d.]+):(\d+)/.exec(address)!
  const socket = dial(Number(port), host)
  let answer = ''
  socket.on('data', (data: Buffer) => (answer += data.toString()))
  socket.end(text.replaceAll('\n', '\r\n'))
  await new Promise((resolve) => socket.on('close', resolve))
  return answer
}

const asked = (path: string, protocol = SUBPROTOCOL): string =>
  `GET ${path} HTTP/1.1\nhost: x\nconnection: upgrade\nupgrade: websocket\nsec-websocket-version: 13\n` +
  `sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\nsec-websocket-protocol: ${protocol}\n\n`

describe('HTTP requests that are not for this server', () => {
  it.each([
    ['no WebSocket', 'GET /clients HTTP/1.1\nhost: x\n\n', '426 Upgrade Required'],
    ['another path', asked('/elsewhere'), '404 Not Found'],
    ['another protocol', asked('/clients', 'chat'), '400 Bad Request'],
    ['a handshake that is none', asked('/clients').replace('AAAA', ''), '400 Bad Request'],
  ])('a request with %s gets an HTTP error', async (_, text, status) => {
    const [site] = (await TestCluster.open('a')).all
    expect(await ask(site!, text)).toContain(`HTTP/1.1 ${status}`)
  })

  it('upgrade requests at other paths of a shared HTTP server are left to its other listeners', async () => {
    const server = createServer((_, response) => response.end('a page'))
    server.on('upgrade', ({ url }, socket) => {
      if (url === '/elsewhere') setImmediate(() => socket.end('somebody else'))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => void server.close())
    const { port } = server.address() as { port: number }
    const machine = { initial: 0, apply: (n: number) => [n, n] as const }
    const node = raft({ id: 'a', machine, storage: memory() })
    const options = { cluster: 'shop', server, WebSocketServer }
    const serving = serveWebSockets(node, { allow: ALLOW_ALL, ...options }).subscribe()
    const running = node.connect()
    const site = { address: `ws://127.0.0.1:${port}/clients` } as TestServer
    expect(await ask(site, asked('/elsewhere'))).toBe('somebody else')
    expect(await ask(site, 'GET / HTTP/1.1\nhost: x\n\n')).toContain('a page')
    const client = clientOf({ servers: [site.address] })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ index: 3 })
    serving.unsubscribe()
    running.unsubscribe()
    expect(server.listening).toBe(true)
    expect(server.listenerCount('upgrade')).toBe(1)
  })
})

describe('a malformed WebSocket message ends its connection and no other', () => {
  it.each<[string, (socket: WebSocket) => void, string]>([
    ['a text', (socket) => socket.send('hello'), 'a text message in place of a binary one'],
    [
      'a message that is too long',
      (socket) => socket.send(new Uint8Array(MESSAGE_BYTES + 1)),
      'Max payload size exceeded',
    ],
    [
      'one in pieces that is too long together',
      (socket) => {
        for (let i = 0; i < 3; i++) socket.send(new Uint8Array(MESSAGE_BYTES / 2), { fin: false })
      },
      'Max payload size exceeded',
    ],
    [
      'a frame that is too long for a stranger',
      (socket) => socket.send(large()),
      'at most 65536 are allowed',
    ],
  ])("a client's WebSocket is closed after %s", async (_, send, expected) => {
    const sites = await TestCluster.open('a')
    const [site] = sites.all
    const client = sites.client()
    await firstValueFrom(client.propose(1))
    const socket = new WebSocket(site!.address, [SUBPROTOCOL])
    socket.on('error', () => undefined)
    socket.on('open', () => send(socket))
    await new Promise((resolve) => socket.on('close', resolve))
    expect(said(site!)).toContainEqual(expect.stringContaining(expected))
    expect(await firstValueFrom(client.propose(1))).toMatchObject({ result: 'counted to 2' })
  })

  it('a silent WebSocket is closed when the time for a hello is over', async () => {
    const [site] = (await TestCluster.open('a', { helloTimeout: 50 })).all
    const stranger = connectRaw(site!)
    await stranger.closed()
    expect(said(site!)).toContainEqual(expect.stringContaining('no handshake within 50 ms'))
  })

  it('a WebSocket beyond the limit on clients is refused', async () => {
    const sites = await TestCluster.open('a', { maxClients: 1 })
    await firstValueFrom(sites.client().propose(1))
    expect((await dialOnce(sites.addresses[0]!))?.message).toContain(
      '1 clients are connected already',
    )
  })

  it('pings of the WebSocket protocol are answered only while the client reads', async () => {
    const [site] = (await TestCluster.open('a', { helloTimeout: 60_000 })).all
    const socket = new WebSocket(site!.address, [SUBPROTOCOL])
    await new Promise((resolve) => socket.on('open', resolve))
    const pong = new Promise((resolve) => socket.on('pong', (data) => resolve(String(data))))
    socket.ping('here')
    expect(await pong).toBe('here')
    socket.pause()
    const before = liveBufferBytes()
    const payload = new Uint8Array(125)
    for (let i = 0; i < 200; i++) {
      for (let j = 0; j < 999; j++) socket.ping(payload)
      await new Promise((resolve) => socket.ping(payload, undefined, resolve))
    }
    expect(liveBufferBytes() - before).toBeLessThan(12 * 1024 * 1024)
    socket.terminate()
  })
})

/** The header of a hello of 100,000 bytes. */
function large(): Uint8Array {
  return frame('hello', new Uint8Array(100_000)).subarray(0, 100)
}
