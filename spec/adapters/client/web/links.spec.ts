import { firstValueFrom, type SchedulerLike } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Overloaded, type ConnectedClient, type ConnectionStatus } from 'rxraft/client'
import type { Caller } from 'rxraft/client/websocket'
import { SLOW } from './virtualLink.ts'
import { IDS, PATHS, VirtualSite } from './virtualSite.ts'

const COUNT = { type: 'count' }
const VISIT = { type: 'visit' }
const open = (options = {}) => VirtualSite.open(PATHS['TLS at the proxy'], options)

function statusesOf({ connection$ }: ConnectedClient): ConnectionStatus[] {
  const seen: ConnectionStatus[] = []
  connection$.subscribe((status) => seen.push(status))
  return seen
}

describe('a link on which bytes flow is alive', () => {
  type Page = ReturnType<VirtualSite['client']>
  const live = (page: Page, bytes: number) =>
    firstValueFrom(page.liveQuery({ type: 'text', bytes }))
  const many = <T>(call: () => Promise<T>) => Promise.all(Array.from({ length: 60 }, call))
  const upload = (page: Page, bytes: number) => page.apply({ ...VISIT, text: 'x'.repeat(bytes) })
  const TRANSFERS = [
    ['a first command', 128, (page) => page.apply(VISIT)],
    ['a live result of 1.5 MB', 1_000, (page) => live(page, 1_500_000)],
    ['a live result of 500 kB', 128, (page) => live(page, 500_000)],
    ['60 live results', 128, (page) => many(() => live(page, 8_000))],
    ['an answer of 500 kB', 128, (page) => page.read({ type: 'text', bytes: 500_000 })],
    ['a command of 300 kB', 128, (page) => upload(page, 300_000)],
    ['60 commands', 128, (page) => many(() => upload(page, 8_000))],
    [
      'a command behind a download',
      128,
      (page) => Promise.all([live(page, 500_000), page.apply(VISIT)]),
    ],
  ] satisfies [string, number, (page: Page) => Promise<unknown>][]

  it.for(TRANSFERS)('%s arrives at %i kbit/s', async ([, kbits, transfer]) => {
    const site = await open()
    site.speed = { ...SLOW, kbits }
    await site.settle(transfer(site.client()))
    expect(site.dials).toHaveLength(1)
  })

  it.for([
    ['client', { timeout: 10_000 }, {}],
    ['call', {}, { timeout: 10_000 }],
  ] as const)('but the timeout of a %s holds', async ([, ofClient, ofCall]) => {
    const site = await open()
    site.speed = SLOW
    const begin = site.clock.now()
    const read = site.client(ofClient).read({ type: 'text', bytes: 500_000 }, ofCall)
    await expect(site.settle(read)).rejects.toMatchObject({ code: 'timeout' })
    expect(site.clock.now() - begin).toBeCloseTo(10_000, -2)
  })

  it('but pongs and refusals do not prolong a call', async () => {
    const site = await open({ allow: { query: () => true, command: () => new Overloaded('wait') } })
    site.speed = SLOW
    const page = site.client()
    await site.settle(page.read(COUNT))
    const begin = site.clock.now()
    await expect(site.settle(page.apply(VISIT))).rejects.toMatchObject({ code: 'overloaded' })
    expect(site.clock.now() - begin).toBeLessThan(13_000)
  })
})

describe('an idle page keeps its connection', () => {
  it.for([
    ['by default', {}, {}, 4],
    ['with its own idleTimeout', {}, { idleTimeout: 4_000 }, 100],
    ['with an idleTimeout beyond that of the proxy', {}, { idleTimeout: 600_000 }, 1],
    ['with the idleTimeout of its server', { idleTimeout: 15_000 }, {}, 12],
  ] as const)('%s, and pings no more than it must', async ([, ofServer, ofClient, pings]) => {
    const site = await open(ofServer)
    site.client(ofClient).liveQuery(COUNT).subscribe()
    await site.pass(2_000)
    const { up } = site.dials[0]!
    up.writes = 0
    await site.pass(100_000)
    expect([site.dials.length, up.writes]).toEqual([1, pings])
  })

  it('in a hidden tab, whose timers run once a minute', async () => {
    const site = await open()
    const scheduler: SchedulerLike = {
      now: () => site.clock.now(),
      schedule: <T>(work: never, ms = 0, state?: T) =>
        site.clock.schedule(work, Math.max(ms, 60_000), state),
    }
    const seen = statusesOf(site.client({ scheduler }))
    await site.pass(200_000)
    expect(seen).toEqual([{ state: 'connecting' }, { state: 'connected' }])
  })
})

function stubPage() {
  const [window, document] = [new EventTarget(), new EventTarget()]
  const navigator = { onLine: true }
  vi.stubGlobal('addEventListener', window.addEventListener.bind(window))
  vi.stubGlobal('removeEventListener', window.removeEventListener.bind(window))
  vi.stubGlobal('document', document)
  vi.stubGlobal('navigator', navigator)
  onTestFinished(() => void vi.unstubAllGlobals())
  const fire = (type: string) =>
    (type === 'visibilitychange' ? document : window).dispatchEvent(new Event(type))
  return { navigator, fire }
}

it.for([
  ['nothing', 46_000],
  ['a call', 6_000],
  ['a new live query', 6_000],
  ['an announcement', 6_000],
  ['online', 6_000],
  ['visibilitychange', 6_000],
] as const)('after %s, a page leaves a dead link within %i ms', async ([event, limit]) => {
  const { fire } = stubPage()
  const site = await open()
  const page = site.client()
  await site.pass(2_000)
  site.dials[0]!.isDead = true
  let call: Promise<unknown> = Promise.resolve(0)
  if (event === 'a call') call = page.read(COUNT)
  else if (event === 'a new live query') call = firstValueFrom(page.liveQuery(COUNT))
  else if (event === 'an announcement') page.announce!('topic')
  else fire(event)
  expect(await site.until(() => site.dials.length > 1)).toBeLessThan(limit)
  expect(await site.settle(call)).toBe(0)
})

it.for(['online', 'visibilitychange'])(
  'reconnects back off with jitter, and begin at once on %s',
  async (event) => {
    const { fire } = stubPage()
    const site = await open()
    for (const id of IDS) site.kill(id)
    const page = site.client()
    await site.until(() => site.dials.length === 12)
    const pauses = site.dials.slice(1).map(({ at }, i) => at - site.dials[i]!.at)
    expect(pauses[0]).toBeLessThan(300)
    expect(new Set(pauses.slice(-5).filter((ms) => ms > 2_000 && ms < 4_200)).size).toBe(5)
    await site.pass(500)
    fire(event)
    expect(await site.until(() => site.dials.length === 13)).toBeLessThan(20)
    page.close()
    fire(event)
    await site.pass(5_000)
    expect(site.dials).toHaveLength(13)
  },
)

describe('connection$ and errors name the cause', () => {
  it('of an outage, and of the end', async () => {
    const { navigator } = stubPage()
    const site = await open()
    const page = site.client({ maxWaiting: 1 })
    const seen = statusesOf(page)
    await site.pass(1_000)
    navigator.onLine = false
    for (const id of IDS) site.kill(id)
    const message = 'no connection within 10000 ms: this device is offline'
    const calls = [
      () => page.apply(VISIT),
      () => page.read(COUNT),
      () => firstValueFrom(page.liveQuery(COUNT)),
    ]
    await site.pass(100)
    for (const call of calls)
      await expect(site.settle(call())).rejects.toMatchObject({ message, retryable: true })
    for (const id of IDS) site.start(id)
    expect(await site.settle(page.apply(VISIT))).toBe(1)
    page.close()
    const states = 'connecting connected connecting offline connected closed'
    expect(seen.map(({ state }) => state).join(' ')).toBe(states)
    expect(seen[3]!.reason).toBe('this device is offline')
    expect(statusesOf(page)).toEqual([seen.at(-1)])
  })

  it('of a refusal, and the first call after a login works', async () => {
    let reason: string | undefined = 'log in first'
    const site = await open({ checkRequest: () => reason })
    const page = site.client()
    const seen = statusesOf(page)
    await site.pass(20_000)
    await expect(site.settle(page.read(COUNT))).rejects.toMatchObject({
      code: 'refused',
      retryable: false,
    })
    reason = undefined
    const read = page.read(COUNT, { timeout: 1_000 })
    expect(await site.settle(read)).toBe(0)
    expect(seen.map(({ state }) => state)).toEqual(['connecting', 'refused', 'connected'])
    expect(seen[1]!.reason).toContain('log in first')
  })

  it('of a cluster without a leader, and the banner does not flicker', async () => {
    const site = await open()
    const page = site.client()
    await site.pass(1_000)
    const seen = statusesOf(page)
    site.partition([['a'], ['b']])
    await site.pass(5_000)
    for (let i = 0; i < 3; i++)
      await expect(site.settle(page.read(COUNT))).rejects.toThrow('knows no leader')
    site.partition(undefined)
    expect(await site.settle(page.read(COUNT))).toBe(0)
    expect(seen).toEqual([
      { state: 'connected' },
      { state: 'offline', reason: 'ws://shop/clients: knows no leader' },
      { state: 'connected' },
    ])
  })
})

describe('the way to the leader', () => {
  const addressOf = (id: string) => `ws://${id}/clients`

  it('is direct whenever the client can reach it', async () => {
    let host: string | undefined
    const site = await VirtualSite.open(PATHS.direct, {
      allow: { command: (_, { request }) => ((host = request!.headers.host), true) },
    })
    site.unreachable.add(site.leader)
    const page = site.client()
    expect([await site.settle(page.apply(VISIT)), host]).toEqual([1, site.follower])
    site.unreachable.clear()
    await site.pass(20_000)
    expect([await site.settle(page.apply(VISIT)), host]).toEqual([2, site.leader])
  })

  it.for([true, false])('is dialled if discover is true (here %s)', async (discover) => {
    const site = await VirtualSite.open(PATHS.direct, { addressOf })
    site.unreachable.add(site.leader)
    const page = site.client({ servers: [addressOf(site.follower)], discover })
    expect(await site.settle(page.apply(VISIT, { timeout: discover ? 2_000 : 500 }))).toBe(1)
    expect(site.dials.some(({ host }) => host === site.leader)).toBe(discover)
  })

  it('is not missed once no call waits for it', async () => {
    const site = await VirtualSite.open(PATHS.ip_hash, { forward: false })
    const page = site.client()
    const seen = statusesOf(page)
    await expect(site.settle(page.apply(VISIT))).rejects.toThrow('does not forward commands')
    await site.pass(20_000)
    expect(seen.map(({ state }) => state).join(' ')).toBe('connecting connected offline connected')
  })

  it('is found behind a balancer even if no server forwards', async () => {
    const site = await open({ forward: false })
    for (const visits of [1, 2, 3])
      expect(await site.settle(site.client().apply(VISIT))).toBe(visits)
  })
})

it('a check that ends the connection of an expired token gets the call again with a new one', async () => {
  let valid = 'first'
  const check = (_: unknown, { token, request }: Caller) => {
    if (token !== valid) request?.socket.destroy()
    return token === valid
  }
  const site = await open({ allow: { command: check, query: check } })
  const page = site.client({ token: () => valid, userOf: () => 'ann' })
  expect(await site.settle(page.apply(VISIT))).toBe(1)
  valid = 'second'
  expect(await site.settle(page.apply(VISIT))).toBe(2)
  valid = 'third'
  expect(await site.settle(firstValueFrom(page.liveQuery(COUNT)))).toBe(0)
})
