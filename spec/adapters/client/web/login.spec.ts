import { AsyncLocalStorage } from 'node:async_hooks'
import { firstValueFrom, timer, type Observable } from 'rxjs'
import { describe, expect, it, vi } from 'vitest'
import { combine, defineMachine, Overloaded } from 'rxraft'
import type { ConnectOptions } from 'rxraft/client'
import { tokenOf, type Caller, type Permission } from 'rxraft/client/websocket'
import { coordinate, coordination } from 'rxraft/coordination'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { itSampled, RELEASE } from '../../../support/releaseTier.ts'
import { IDS, PATHS, VirtualSite, type Path } from './virtualSite.ts'

const app = defineMachine({
  initial: [] as string[],
  commands: {
    add: (all, { user, n }: { user: string; n: number }) => [[...all, user + n], user + n],
  },
  queries: { all: (all) => all, mine: (all, { user }: { user: string }) => user + all.length },
})
const machine = combine({ app, ...coordination }, { main: 'app' })
const MINE = { type: 'mine' }

/** The values of a stream, and the code of its error. */
function record(source$: Observable<unknown>): unknown[] {
  const seen: unknown[] = []
  source$.subscribe({
    next: (it) => seen.push(it),
    error: (error: unknown) => seen.push((error as { code: string }).code),
  })
  return seen
}

const userOf = (token: string) => token.split('.')[0]

/** A token is a user and a number, such as `ann.1`. */
async function open(
  path: Path = PATHS['round robin'],
  options: Partial<ConnectOptions> = {},
  seed = 1,
) {
  const login = {
    token: 'ann.1',
    expired: new Set<string | undefined>(),
    refusals: 0,
    rule: (_: { n?: number }, __: Caller): Permission => true,
    expire(): void {
      login.expired.add(login.token)
      login.token += '1'
    },
  }
  function check(value: unknown, caller: Caller): Permission {
    if (login.expired.has(caller.token)) return 'expired'
    if (Array.isArray(value)) return true
    return login.rule(
      Object.assign(value as object, { user: caller.token?.split('.')[0] }) as object,
      caller,
    )
  }
  const site = await VirtualSite.open(
    path,
    {
      checkRequest: (it) =>
        login.expired.has(tokenOf(it)) || login.refusals-- > 0 ? 'expired' : undefined,
      allow: { command: check, query: check, watch: check, commits: (it) => check([], it) },
    },
    seed,
    { machine, log: false },
  )
  const page = site.client({ token: () => login.token, userOf, ...options })
  const add = (n: number) =>
    page
      .apply({ type: 'add', n })
      .catch(({ code, kind }: { code: string; kind?: string }) => kind ?? code)
  const all = (...calls: Promise<unknown>[]) => site.settle(Promise.all(calls))
  const leader = () => site.running.get(site.leader)!.node
  async function change(): Promise<void> {
    await site.settle(leader().apply({ type: 'add', user: 'x', n: 0 }))
    await site.pass(1_000)
  }
  const log = () => site.settle(firstValueFrom(leader().query({ type: 'all' })))
  const cut = () => site.dials.forEach((it) => it.cut())
  await site.pass(500)
  return { site, page, login, add, all, change, log, cut }
}

describe('behind a balancer', () => testPath(PATHS['round robin']))
describe('with the address of each server', RELEASE, () => testPath(PATHS.direct))

function testPath(path: Path): void {
  it('streams outlive each token', async () => {
    const { page, login, change } = await open(path)
    login.expire()
    const commits = record(page.commits(1))
    const views = [record(page.liveQuery(MINE)), record(page.liveQuery(MINE))]
    for (let i = 0; i < 3; i++) await change().then(() => login.expire())
    for (const seen of views) expect(seen).toEqual(['ann1', 'ann2', 'ann3'])
    expect(commits).toHaveLength(3)
  })

  it('calls with an expired token are applied once and in order, with and without a session', async () => {
    const { page, login, add, all, log } = await open(path)
    for (const n of [1, 3]) {
      login.expire()
      expect(await all(page.read(MINE))).toEqual([`ann${n - 1}`])
      login.expire()
      expect(await all(add(n), add(n + 1))).toEqual([`ann${n}`, `ann${n + 1}`])
    }
    expect(await log()).toEqual(['ann1', 'ann2', 'ann3', 'ann4'])
  })

  it.each(['no session', 'a session', 'a small window', 'a rate limit'])(
    'reconnect() with %s runs earlier commands as the former user, and all else as the next',
    async (what) => {
      const { site, page, login, add, all, log } = await open(path, {
        maxInFlight: what === 'a small window' ? 1 : 9,
      })
      const seen = record(page.liveQuery(MINE, { isEqual: () => true }))
      await all(what === 'no session' ? page.read(MINE) : add(0))
      await site.pass(200)
      let limited = what === 'a rate limit' ? 3 : 0
      login.rule = ({ n }) => n !== 1 || limited-- <= 0 || new Overloaded('slow down')
      const before = [page.read(MINE), add(1), add(2)]
      login.token = 'bob.1'
      page.reconnect()
      const bob: unknown = expect.stringContaining('bob')
      expect(await all(...before, add(3), page.read(MINE))).toEqual([
        bob,
        'ann1',
        'ann2',
        'bob3',
        bob,
      ])
      expect(String(await log())).toMatch(/^(ann0,)?ann1,ann2,bob3$/)
      expect(seen).toEqual([expect.stringContaining('ann'), bob])
    },
  )

  itSampled([1, 2, 3], 3)(
    'commands keep their order through expiries, reconnects and cuts (seed %i)',
    async (seed) => {
      const { site, page, login, add, all, log, cut } = await open(path, {}, seed)
      const random = seeded(seed)
      const events = [() => login.expire(), () => page.reconnect(), cut]
      const calls = []
      for (let n = 0; n < 150; n++) {
        calls.push(add(n))
        events[Math.floor(random() * 25)]?.()
        if (random() < 0.5) await site.pass(random() * 80)
      }
      const results = (await all(...calls)).filter(
        (it) => it !== 'rejected' && it !== 'login-changed',
      )
      const applied = (await log()) as string[]
      expect(applied).toEqual(calls.map((_, n) => `ann${n}`).filter((it) => applied.includes(it)))
      expect(applied).toEqual(expect.arrayContaining(results))
      expect(results.length).toBeGreaterThan(75)
    },
  )

  it.each(['a refused reconnect', 'an expired token', 'reconnect()'])(
    '%s ends no worker, and aborts no job',
    async (what) => {
      const { site, page, login, cut } = await open(path)
      const queue = coordinate(page, { scheduler: site.clock }).queue('mails')
      const events: string[] = []
      const work = async ({ signal }: { signal: AbortSignal }) => {
        events.push('start')
        await firstValueFrom(timer(3_000, site.clock))
        events.push(signal.aborted ? 'abort' : 'end')
      }
      const worker = queue.work(work).subscribe({ error: () => events.push('error') })
      await site.settle(queue.addAll([{ value: 1 }, { value: 2 }]))
      await site.until(() => events.length > 0)
      if (what === 'an expired token') login.expire()
      else login.refusals = path.hosts.length
      if (what === 'a refused reconnect') cut()
      if (what === 'reconnect()') page.reconnect()
      await site.pass(9_000)
      expect(events).toEqual(['start', 'end', 'start', 'end'])
      worker.unsubscribe()
    },
  )
}

describe('a refusal stands', () => {
  it.each([
    ['the same token', () => 'ann.1', 1],
    ['nothing', () => undefined, 1],
    ['an error', () => JSON.parse('') as string, 1],
    ['new tokens that are refused too', () => `ann.${Math.random()}`, 2],
  ])('if the function gives %s', async (_, next, dials) => {
    const token = vi.fn<() => string | undefined>(next).mockReturnValueOnce('ann.1')
    const { site, page, login, add, all } = await open(undefined, { token })
    login.rule = () => 'no'
    const streams = [page.liveQuery(MINE), page.query(MINE), page.watch({})].map(record)
    expect(await all(add(1), add(2))).toEqual(['rejected', 'rejected'])
    await site.pass(1_000)
    expect(streams.flat()).toEqual(['rejected', 'rejected', 'rejected'])
    expect(site.dials).toHaveLength(dials)
  })

  it('if the servers keep refusing the connection', async () => {
    const { site, page, login, change } = await open()
    const seen = record(page.liveQuery(MINE, { timeout: Infinity }))
    await site.pass(200)
    login.expire()
    login.refusals = Infinity
    await change()
    await site.pass(3_000)
    expect(seen).toEqual(['ann0', 'refused'])
  })

  it('if a later command was applied', async () => {
    const { login, add, all } = await open()
    await all(add(0))
    login.rule = ({ n }, { token }) => n !== 1 || token === 'ann.2'
    login.token = 'ann.2'
    expect(await all(add(1), add(2))).toEqual(['rejected', 'ann2'])
  })

  it('if the command came before the next user', async () => {
    const { page, login, add, all } = await open()
    login.expire()
    const before = add(1)
    login.token = 'bob.1'
    page.reconnect()
    expect(await all(before, add(2))).toEqual(['rejected', 'bob2'])
  })

  it.each([
    ['reconnect', ['bob0']],
    ['close', []],
  ] as const)('at %s() while the function is asked', async (method, shown) => {
    const token = vi
      .fn(() => Promise.resolve('bob.1'))
      .mockResolvedValueOnce('ann.1')
      .mockReturnValueOnce(new Promise(() => {}))
    const { site, page, login, add, all, log } = await open(undefined, { token })
    login.expire()
    const calls = [add(1), add(2)]
    const seen = record(page.liveQuery(MINE))
    await site.pass(500)
    page[method]()
    expect(await all(...calls)).toEqual(['rejected', 'rejected'])
    await site.pass(500)
    expect([seen, await log()]).toEqual([shown, []])
  })
})

describe('a command keeps its login', () => {
  const changed = { kind: 'login-changed', outcome: 'unknown', retryable: false }

  it.each([
    ['another token', 'ann.1', 'bob.1', changed],
    ['a cookie', '', '', changed],
    ['the same token', 'ann.1', 'ann.1', { result: 'ann1' }],
  ])(
    'if its socket closes after reconnect() with %s, also in a retry',
    async (_, first, next, end) => {
      let token = first
      const { page, add, all, cut, log } = await open(undefined, { token: () => token })
      await all(add(0))
      const call$ = page.propose({ type: 'add', n: 1 })
      const attempt = () => firstValueFrom(call$).catch((error: unknown) => error)
      const call = attempt()
      token = next
      page.reconnect()
      cut()
      expect(await all(call, call.then(attempt))).toMatchObject([end, end])
      await all(add(2))
      expect(await log()).not.toContain('bob1')
    },
  )

  it.each([
    ['bob', 'cat', false, 'login-changed'],
    ['bob', 'cat', true, 'login-changed'],
    ['bob', 'ann', false, 'login-changed'],
    ['bob', 'bob', false, 'bob2'],
    ['ann', 'ann', false, 'ann2'],
  ])('between reconnects as %s and %s (late token: %s)', async (second, third, isLate, end) => {
    let user = 'ann'
    const token = () => (isLate ? Promise.resolve().then(() => user) : user)
    const { page, add, all } = await open(undefined, { token })
    await all(add(0))
    const calls = [add(1)]
    for (user of [second, third]) {
      page.reconnect()
      calls.push(add(calls.length + 1))
    }
    expect(await all(...calls)).toEqual(['ann1', end, `${third}3`])
  })
})

it('connections belong to the context of connect()', async () => {
  const store = new AsyncLocalStorage<string>()
  const seen = new Set<unknown>()
  const token = () => void seen.add(store.getStore())
  const { site, page } = await store.run('start', () => open(undefined, { token }))
  page.connection$.subscribe(({ state }) => state === 'connecting' && token())
  await store.run('bob', () => {
    page.reconnect()
    return site.pass(500)
  })
  expect([...seen]).toEqual(['start'])
})

describe('a function for the token', () => {
  it.each([
    [500, true],
    [500, false],
    [5_000, true],
    [5_000, false],
  ])(
    'that hangs hides no refusal, and lets other calls go on (timeout %i, session: %s)',
    async (timeout, hasSession) => {
      const token = vi.fn(() => new Promise<string>(() => {})).mockResolvedValueOnce('ann.1')
      const { site, page, login, add, all } = await open(undefined, { token })
      if (hasSession) await all(add(0))
      login.rule = ({ n }) => n !== 1
      const call = page.apply({ type: 'add', n: 1 }, { timeout }).catch((error: unknown) => error)
      await site.pass(300)
      expect(await all(call, add(2), add(1))).toMatchObject([
        { code: 'rejected', outcome: 'none' },
        'ann2',
        'rejected',
      ])
    },
  )

  it.each(['throws once', 'is slow'])('that %s ends no patient live query', async (what) => {
    const token = vi.fn(() => Promise.resolve('ann.2')).mockResolvedValueOnce('ann.1')
    const { site, page, login, change } = await open(undefined, { token })
    const seen = record(page.liveQuery(MINE, { timeout: Infinity }))
    await site.pass(200)
    if (what === 'throws once') token.mockRejectedValueOnce(new Error('offline'))
    else token.mockReturnValueOnce(firstValueFrom(timer(3_000, site.clock)).then(() => 'ann.2'))
    login.expire()
    await change()
    await site.pass(3_000)
    expect(seen).toEqual(['ann0', 'ann1'])
  })
})

it('reconnect() admits a refused page without its backoff', async () => {
  const { site, page, login, cut } = await open()
  login.refusals = Infinity
  cut()
  await site.pass(10_000)
  login.refusals = 0
  const seen = record(page.connection$)
  page.reconnect()
  await site.pass(200)
  expect(seen).toMatchObject([
    { state: 'refused' },
    { state: 'connecting' },
    { state: 'connected' },
  ])
})

it.each(['a check ends each connection', 'each refusal calls reconnect()'])(
  'reconnects back off while %s, and not after a result',
  async (what) => {
    const { site, page, login, all, cut } = await open()
    if (what.startsWith('a check')) login.rule = (_, { request }) => !request!.socket.destroy()
    else login.refusals = Infinity
    page.connection$.subscribe(({ state }) => state === 'refused' && page.reconnect())
    record(page.liveQuery(MINE, { timeout: Infinity }))
    cut()
    await site.pass(20_000)
    expect(site.dials.length).toBeLessThan(18)
    Object.assign(login, { rule: () => true, refusals: 0 })
    await all(page.read(MINE))
    cut()
    await all(page.read(MINE, { timeout: 500 }))
  },
)

it.each([
  ['servers', 'unreachable'],
  ['checks', 'rejected'],
])(
  'a live query with an endless timeout waits through an outage of the %s, but not through a refusal',
  async (what, code) => {
    const { site, page, login, change, cut } = await open()
    const [patient, other] = [{ timeout: Infinity }, {}].map((it) =>
      record(page.liveQuery(MINE, it)),
    )
    await site.pass(200)
    if (what === 'servers') IDS.forEach((id) => site.kill(id))
    login.rule = () => Promise.reject(new Error('no database'))
    cut()
    await site.pass(15_000)
    login.rule = () => true
    if (what === 'servers') IDS.forEach((id) => site.start(id))
    await site.pass(6_000)
    await change()
    login.rule = () => 'no'
    await change()
    expect([patient, other]).toEqual([
      ['ann0', 'ann1', 'rejected'],
      ['ann0', code],
    ])
  },
)

it.each([
  ['login', 'refused', { checkRequest: () => 'log in first' }, {}],
  ['login', 'refused', { secret: 'a secret of enough bytes' }, {}],
  ['cluster', 'refused', { cluster: 'bank' }, {}],
  ['origin', 'refused', {}, { headers: { origin: 'https://other.example' } }],
  ['insecure', 'refused', {}, { socket: { remoteAddress: '192.0.2.1' } }],
  ['full', 'offline', { maxClients: 1 }, {}],
  ['unavailable', 'offline', { checkRequest: () => Promise.reject(new Error('busy')) }, {}],
])(
  'connection$ gives the code %s in the state %s',
  async (code, state, options, seen: { headers?: object; socket?: object }) => {
    const site = await VirtualSite.open(PATHS.ip_hash, options, 1, { log: false })
    site.running.get(site.home)!.http.prependListener('upgrade', ({ headers }, socket) => {
      Object.assign(headers, seen.headers)
      Object.assign(socket, seen.socket)
    })
    site.client()
    await site.pass(200)
    const statuses = record(site.client().connection$)
    await site.pass(200)
    expect(statuses.at(-1)).toMatchObject({ state, code })
  },
)
