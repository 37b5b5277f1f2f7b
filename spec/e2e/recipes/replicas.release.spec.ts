// Runs examples/recipes/server.ts in three processes.
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { freePorts } from '../../../tools/rig/ports.ts'
import { lacksBrowser, useBrowser } from '../browser/dashboard.ts'
import { Folder } from '../folder.ts'
import { compile } from '../../../tools/rig/bundle.ts'
import { prepareBadInputs } from './badInputs.ts'
import { chatClient, whenConnected, portOf } from './support.ts'

const open = useBrowser()
const ALL = [0, 1, 2]

async function replicas() {
  const folder = new Folder()
  onTestFinished(() => folder.close())
  const program = compile('examples/recipes/server.ts', { rxraft: 'dist' })
  const ports = await freePorts(6)
  const peers = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  const launch = (i: number) =>
    folder.start(`exec node '${program}'`, {
      DATA: `data/${i}`,
      BOOTSTRAP_UNTIL: '2999-01-01',
      DISCOVER: peers.join(','),
      LISTEN: peers[i]!,
      PORT: String(ports[i]),
      SECRET: 'a secret that the replicas share',
      COOKIE_SECRET: 'another secret',
      PASSWORD: 'right',
      CRON: '* * * * * *',
    })
  const running = ALL.map(launch)
  const started = [...running]
  const ask = async (
    i: number,
    call: string,
    { body, cookie = '' }: { body?: object; cookie?: string } = {},
  ) => {
    const [method, path] = call.split(' ') as [string, string]
    const response = await fetch(`http://127.0.0.1:${ports[i]}${path}`, {
      method,
      headers: { cookie, 'content-type': 'application/json', connection: 'close' },
      body: body === undefined ? null : JSON.stringify(body),
    })
    return { status: response.status, headers: response.headers, text: await response.text() }
  }
  const ready = (i: number) =>
    folder.until(async () => (await ask(i, 'GET /raft/readyz')).status === 200)
  for (const i of ALL) await ready(i)
  return {
    ports,
    ask,
    output: () => started.map(({ stdout, stderr }) => stdout + stderr).join(''),
    end: (i: number, signal: NodeJS.Signals) => running[i]!.end(signal),
    async start(i: number) {
      started.push((running[i] = launch(i)))
      await ready(i)
    },
  }
}

/** A load balancer that sends each new connection to the port that `choose` returns. */
async function balancer(choose: () => number): Promise<number> {
  const sockets: Socket[] = []
  const server = createServer((outer) => {
    const inner = connect(choose(), '127.0.0.1')
    sockets.push(outer, inner)
    outer.pipe(inner).pipe(outer)
    inner.on('error', () => outer.destroy())
    outer.on('error', () => inner.destroy())
  })
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return portOf(server)
}

it.skipIf(lacksBrowser)(
  'all recipes work on three replicas, through a kill and a rolling deploy',
  { timeout: 600_000 },
  async () => {
    const { ports, ask, output, end, start } = await replicas()
    const login = (i: number, password: string) =>
      ask(i, 'POST /login', { body: { user: 'ada', password } })

    // Successful logins do not count, although they are more than the limit.
    let cookie = ''
    for (let i = 0; i < 6; i++) {
      const { status, headers } = await login(0, 'right')
      expect([status, headers.get('ratelimit-remaining')]).toEqual([200, '4'])
      cookie = headers.get('set-cookie')!.split(';')[0]!
    }
    await Promise.all(Array.from({ length: 12 }, () => login(0, 'right')))
    await expect
      .poll(async () => (await login(0, 'right')).headers.get('ratelimit-remaining'))
      .toBe('4')
    let remaining = 5
    const failLogin = async (i: number) => {
      const { status, headers } = await login(i, 'wrong')
      expect([status, headers.get('ratelimit-remaining')]).toEqual([401, String(--remaining)])
      expect(headers.get('ratelimit-policy')).toBe('5;w=900')
    }
    await failLogin(0)

    let target = 0
    const page = await open(`http://127.0.0.1:${await balancer(() => ports[target]!)}/`)
    const chat = ALL.map((i) => chatClient(ports[i]!, { room: 'a', cookie }))
    const elsewhere = chatClient(ports[2]!, { room: 'b' })
    const said: unknown[][] = [[], [], []]
    const firings = () => output().match(/report for \S+/g) ?? []
    let points = 0

    /** Writes at the first of these replicas, and expects each to show it. */
    const useAll = async (up: readonly number[]) => {
      const fired = firings().length
      expect((await ask(up[0]!, 'POST /scores/red')).text).toBe(String(++points))
      await ask(up[0]!, 'PUT /notes/last', { body: { points } })
      const code = JSON.parse((await ask(up[0]!, 'POST /invitations/red')).text) as string
      for (const i of up) {
        expect((await ask(i, `GET /invitations/${code}`)).text).toBe('{"team":"red"}')
        expect((await ask(i, 'GET /me', { cookie })).text).toBe('"ada"')
        expect((await ask(i, 'GET /notes/last')).text).toBe(JSON.stringify({ points }))
        await whenConnected(chat[i]!)
      }
      const message = { points, bytes: Buffer.from([0, points, 255]) }
      chat[up[0]!]!.socket.emit('say', message)
      for (const i of up) said[i]!.push(['ada', message])
      await expect.poll(() => chat.map(({ heard }) => heard)).toEqual(said)
      await expect.poll(() => page.locator('output').textContent()).toBe(String(points))
      return () => expect.poll(() => firings().length).toBeGreaterThan(fired)
    }
    await useAll(ALL)

    for (const [i, signal] of [
      [0, 'SIGKILL'],
      [1, 'SIGTERM'],
      [2, 'SIGTERM'],
      [0, 'SIGTERM'],
    ] as const) {
      // This client answers no close frame, like a phone in a tunnel.
      const silent = new WebSocket(
        `ws://127.0.0.1:${ports[i]}/socket.io/?EIO=4&transport=websocket`,
      )
      onTestFinished(() => silent.terminate())
      await once(silent, 'open')
      silent.on('error', () => undefined).pause()

      const others = [(i + 1) % 3, (i + 2) % 3]
      target = others[0]!
      await end(i, signal)
      await expect.poll(() => chat[i]!.socket.connected).toBe(false)
      const awaitFiring = await useAll(others)
      await failLogin(target)
      await awaitFiring()
      await start(i)
      await whenConnected(chat[i]!)
    }
    await useAll(ALL)

    const { status, headers } = await login(2, 'right')
    expect(status).toBe(429)
    expect(Number(headers.get('retry-after'))).toSatisfy((seconds) => seconds > 0 && seconds < 900)
    // This client has shown its cookie, and connects only after the logout.
    let connect: ((data: object) => void) | undefined
    const slow = chatClient(ports[2]!, { cookie, auth: (go: typeof connect) => (connect ??= go) })
    await expect.poll(() => connect).toBeDefined()
    for (const { socket } of [...chat, slow]) socket.io.reconnection(false)
    const ended = new Promise((resolve) => slow.socket.io.once('close', resolve))
    await ask(1, 'POST /logout', { cookie })
    for (const i of ALL) expect((await ask(i, 'GET /me', { cookie })).text).toBe('null')
    await expect.poll(() => chat.filter(({ socket }) => socket.connected)).toEqual([])
    connect!({})
    expect([await ended, slow.socket.connected]).toEqual(['transport close', false])
    expect(elsewhere.heard).toEqual([])
    expect(firings()).toEqual([...new Set(firings())])
    expect(output()).not.toMatch(/could not finish|state changed|ValidationError/)
  },
)

it('no input from a visitor ends a replica that has lost its quorum', async () => {
  const { ports, ask, end, start } = await replicas()
  const login = await ask(0, 'POST /login', { body: { user: 'ada', password: 'right' } })
  const cookie = login.headers.get('set-cookie')!.split(';')[0]!
  const send = await prepareBadInputs(ports[0]!, cookie)
  await Promise.all([end(1, 'SIGKILL'), end(2, 'SIGKILL')])
  await send()
  // This waits as long as each command and read that the inputs have begun.
  expect((await ask(0, 'POST /logout', { cookie })).status).toBe(500)
  await start(1)
  const client = chatClient(ports[0]!, { room: 'apart' })
  await whenConnected(client)
  client.socket.emit('say', 'hello')
  await expect.poll(() => client.heard).toEqual([['guest', 'hello']])
})
