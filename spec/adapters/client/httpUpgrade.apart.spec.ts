import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { connect, type AddressInfo, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Server as SocketIo } from 'socket.io'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { UNTAKEN_TIMEOUT } from '../../../adapters/client/serve/sharedSocket.ts'
import { serveWebSockets } from '../../../adapters/client/websocket.ts'
import { ALL } from './allowRig.ts'
import { clientOf, TestCluster } from './harness.ts'

// No upgrade leaks its socket or ends the process, and no socket of another listener is harmed.

vi.resetModules()
const copy = await import('../../../adapters/client/websocket.ts')

const PAGE = 'GET / HTTP/1.1\r\nhost: x\r\n\r\n'
const upgradeAt = (path: string): string =>
  `GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n`

/** Unlike `once`, it adds no listener for errors. */
const closed = (socket: Socket) =>
  new Promise((resolve) => (socket.closed ? resolve(true) : socket.once('close', resolve)))

function holdTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
}

async function open() {
  const { node } = await (await TestCluster.open('a')).leader()
  const server = createServer((_, response) => void setImmediate(() => response.end('a page')))
  server.on('connection', (socket) => onTestFinished(() => void socket.destroy()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const url = (path: string) => `ws://127.0.0.1:${port}${path}`
  const notices: string[] = []
  function serve(path: string, by = serveWebSockets, allow = ALL) {
    const options = { cluster: 'shop', server, WebSocketServer, path, allow, helloTimeout: 60_000 }
    const serving = by(node, options).subscribe(({ message }) => notices.push(message))
    onTestFinished(() => serving.unsubscribe())
    return serving
  }
  /** A visitor that never closes its half by itself. */
  async function visit() {
    const near = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on(
      'error',
      () => undefined,
    )
    onTestFinished(() => void near.destroy())
    const [far] = (await once(server, 'connection')) as [Socket]
    async function send(text: string): Promise<void> {
      const before = far.bytesRead
      near.write(text)
      while (far.bytesRead === before) await nextTurn()
    }
    return { near, far, send, response: async () => String(await once(near, 'data')) }
  }
  const read = (path: string) => clientOf({ servers: [url(path)] }).read('count')
  return { server, url, notices, serve, visit, read }
}

type Site = Awaited<ReturnType<typeof open>>
type Visitor = Awaited<ReturnType<Site['visit']>>

/** Serves one path and ignores all others, as Vite does. */
function chat(server: Server, login?: Promise<unknown>): void {
  const sockets = new WebSocketServer({ noServer: true })
  server.on('upgrade', (request, socket, head) => {
    if (request.url !== '/chat') return
    const accept = () => sockets.handleUpgrade(request, socket, head, () => undefined)
    if (login) void login.then(accept)
    else accept()
  })
}

const socketIo = (server: Server) =>
  new SocketIo(server, { serveClient: false, pingInterval: 1e9, connectTimeout: 1e9 })

describe.each([
  ['one copy', serveWebSockets],
  ['two copies', copy.serveWebSockets],
])('with two listeners from %s of the package', (_, second) => {
  it('each serves its path, and any other path gets one 404', async () => {
    const { serve, visit, read } = await open()
    serve('/clients')
    serve('/staff', second)
    for (const path of ['/clients/', '/', '//', '/%', '*']) {
      const { far, send, response } = await visit()
      await send(upgradeAt(path))
      expect((await response()).match(/HTTP.*/g)).toEqual(['HTTP/1.1 404 Not Found'])
      await closed(far)
    }
    expect([await read('/clients'), await read('/staff')]).toEqual([0, 0])
  })

  it('the first at a path serves it until it ends', async () => {
    const { serve, read } = await open()
    const first = serve('/clients', serveWebSockets, {})
    serve('/clients', second)
    await expect(read('/clients')).rejects.toThrow('does not allow queries')
    first.unsubscribe()
    expect(await read('/clients')).toBe(0)
  })
})

const NEIGHBOURS: Record<string, (site: Site) => unknown> = {
  'a listener for another path': ({ server }) => chat(server),
  'Socket.IO': ({ server }) => socketIo(server),
}

const WRONG = upgradeAt('/wrong')
const timeOut = () => vi.advanceTimersByTime(UNTAKEN_TIMEOUT)
const VISITS: Record<string, (visitor: Visitor) => Promise<unknown>> = {
  resets: ({ send, near }) => send(WRONG).then(() => near.resetAndDestroy()),
  leaves: ({ send, near }) => send(WRONG).then(() => near.end()),
  stays: ({ send }) => send(WRONG).then(timeOut),
  'sends more': ({ send }) =>
    send(WRONG)
      .then(() => send('more'))
      .then(timeOut),
  'has got a page before': ({ send, response }) =>
    send(PAGE)
      .then(response)
      .then(() => send(WRONG))
      .then(timeOut),
  'still waits for a page': ({ send, response }) =>
    send(PAGE + WRONG)
      .then(response)
      .then(timeOut),
}

describe.each(['before', 'after'])('with another listener %s ours', (order) => {
  async function beside(add: (site: Site) => unknown) {
    const site = await open()
    if (order === 'before') add(site)
    const serving = site.serve('/clients')
    if (order === 'after') add(site)
    return { ...site, serving }
  }

  describe.each(Object.entries(NEIGHBOURS))('beside %s', (_, add) => {
    it.each(Object.entries(VISITS))(
      'a socket at a wrong path is closed if its visitor %s',
      async (_, act) => {
        const { visit, read } = await beside(add)
        const visitor = await visit()
        holdTime()
        await act(visitor)
        vi.useRealTimers()
        await closed(visitor.far)
        expect(await read('/clients')).toBe(0)
      },
    )
  })

  it.each<[string, string, (server: Server, login: Promise<unknown>) => unknown]>([
    ['ws', '/chat', (server) => chat(server)],
    ['ws behind a slow login', '/chat', chat],
    ['Socket.IO', '/socket.io/?EIO=4&transport=websocket', socketIo],
  ])('a WebSocket of %s outlasts the timeout and our listener', async (_, path, add) => {
    const { server, url, serving } = await beside(({ server }) =>
      add(server, once(server, 'login')),
    )
    holdTime()
    const socket = new WebSocket(url(path))
    await once(server, 'upgrade')
    vi.advanceTimersByTime(UNTAKEN_TIMEOUT - 1)
    serving.unsubscribe()
    server.emit('login')
    await once(socket, 'open')
    timeOut()
    socket.ping()
    await once(socket, 'pong')
    expect(socket.readyState).toBe(WebSocket.OPEN)
  })

  it.each<[string, (socket: Socket) => unknown]>([
    ['reads', (socket) => socket.on('data', () => undefined)],
    ['writes', (socket) => socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n')],
  ])('a socket that the other only %s stays open', async (_, use) => {
    const { visit } = await beside(({ server }) =>
      server.on('upgrade', (_, socket) => use(socket as Socket)),
    )
    const { send, far } = await visit()
    holdTime()
    await send(WRONG)
    timeOut()
    expect(far.destroyed).toBe(false)
  })

  it.each([{}, { path: '/chat' }])(
    'ws with `server` and %o takes our path, until it gets `noServer`',
    async (options) => {
      let greedy!: WebSocketServer
      const { server, url, notices, read } = await beside(
        ({ server }) => (greedy = new WebSocketServer({ server, ...options })),
      )
      const answer = clientOf({ servers: [url('/clients')] }).read('count')
      answer.catch(() => undefined)
      await expect.poll(() => notices.join()).toContain('the option `noServer` of ws')
      greedy.close()
      chat(server)
      expect(await read('/clients')).toBe(0)
    },
  )

  it('a request during which our listener ends gets 503', async () => {
    const site = await beside(({ server }) =>
      server.on('upgrade', (): void => site.serving.unsubscribe()),
    )
    const { send, response, far } = await site.visit()
    await send(upgradeAt('/clients'))
    expect(await response()).toContain('503')
    await closed(far)
  })
})
