import { memory, memoryDisk } from 'rxraft/storage/memory'
import { firstValueFrom, merge, of, Subject, type Observable } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { afterEach, describe, expect, it, vi } from 'vitest'
import type { Applied, RoleStatus } from 'rxraft'
import { LogClock } from '../../../kv/store/clock.ts'
import { expireKeys } from '../../../kv/store/expiry.ts'
import { MAX_EXPIRED, store } from '../../../kv/store/machine.ts'
import type { Store } from '../../../kv/store/state.ts'
import type { Command, Result } from '../../../kv/store/types.ts'
import { aNumber, containing, start, stopAll, type Running } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(() => {
  vi.restoreAllMocks()
  stopAll()
})

const value = Buffer.from('v')

const put = (key: string, ttl: number, at: number): Command => [
  'put',
  key,
  value,
  null,
  { ttl, at },
]

/** Applies commands at indexes 1, 2, 3 … */
function play(...commands: Command[]): { state: Store; results: Result[] } {
  let state = store.initial
  const results = commands.map((command) => {
    const [next, result] = store.apply(state, command, { index: state.index + 1, term: 1 })
    state = next
    return result
  })
  return { state, results }
}

const keysOf = (state: Store): string[] =>
  store.query!(state, { type: 'list', prefix: '', after: '', limit: 9999, bytes: 9999 }).items.map(
    ({ key }) => key,
  )

describe('a key that expires', () => {
  it('a key expires with the first entry whose time is late enough, and not before [F27]', () => {
    const { state, results } = play(put('x', 100, 0), ['time', 99])
    expect(results[1]).toEqual({ ok: true, version: 2, expired: [] })
    expect(keysOf(state)).toEqual(['x'])
    const later = play(put('x', 100, 0), ['time', 99], ['time', 100])
    expect(later.results[2]).toEqual({ ok: true, version: 3, expired: ['x'] })
    expect(keysOf(later.state)).toEqual([])
  })

  it('an expiring key exists for conditions until it is deleted', () => {
    const absent: Command = ['put', 'x', value, 'absent']
    const { results } = play(put('x', 100, 0), absent, ['time', 100], absent)
    expect(results[1]).toEqual({ ok: false, reason: 'condition', version: 1 })
    expect(results[3]).toEqual({ ok: true, version: 4 })
  })

  it('writing a key again replaces its time to live', () => {
    const again = play(put('x', 100, 0), put('x', 100, 50), ['time', 100])
    expect(keysOf(again.state)).toEqual(['x'])
    expect(play(put('x', 100, 0), put('x', 100, 50), ['time', 150]).results[2]).toMatchObject({
      expired: ['x'],
    })
    const forEver = play(put('x', 100, 0), ['put', 'x', value, null], ['time', 1e12])
    expect(keysOf(forEver.state)).toEqual(['x'])
    expect(store.query!(forEver.state, { type: 'clock' }).next).toBeUndefined()
  })

  it('a deleted key does not expire a second time', () => {
    const { results } = play(put('x', 100, 0), ['delete', 'x', null], ['time', 100])
    expect(results[2]).toMatchObject({ expired: [] })
  })

  it('keys expire in the order of time, with a limit for each entry', () => {
    const many = Array.from({ length: MAX_EXPIRED + 2 }, (_, i) => put(`k${i}`, 10_000 - i, 0))
    const { results, state } = play(...many, ['time', 10_000], ['time', 10_000])
    const [first, second] = results.slice(-2) as unknown as { expired: readonly string[] }[]
    expect(first!.expired).toHaveLength(MAX_EXPIRED)
    expect(first!.expired[0]).toBe(`k${MAX_EXPIRED + 1}`)
    expect(second!.expired).toEqual(['k1', 'k0'])
    expect(keysOf(state)).toEqual([])
  })
})

describe('the time of the log', () => {
  it('the time of the log never goes back, even if a new leader has a slow clock [F26]', () => {
    const { state } = play(['time', 5000], ['time', 3000], put('x', 100, 3000), ['time', 3050])
    expect(state.now).toBe(5000)
    expect(keysOf(state)).toEqual(['x'])
    expect(store.query!(state, { type: 'clock' }).next).toBe(5100)
  })

  it('a write with a time to live sets the time of the log, so nothing is proposed while no key expires', () => {
    const { state } = play(put('x', 100, 7000))
    expect(state.now).toBe(7000)
  })
})

/** The clock of a server, and a node whose commits and roles the test controls. */
function clock() {
  const commits$ = new Subject<Applied<Command, Result>>()
  const role$ = new Subject<RoleStatus>()
  const restored$ = new Subject<number>()
  let elapsed = 1000
  let restored = 0
  const query = () => of({ items: [], more: false, index: 1, now: restored })
  const clock = new LogClock({ commits$, role$, restored$, query }, () => elapsed)
  const commit = (command: Command, term = 1): void =>
    commits$.next({ index: 1, term, command, ok: true, result: { ok: true, version: 1 } })
  return {
    now: () => clock.now(),
    pass: (ms: number) => void (elapsed += ms),
    commit,
    lead: (term: number) => role$.next({ role: 'leader', term }),
    follow: (term: number) => role$.next({ role: 'follower', term }),
    restore: (now: number) => {
      restored = now
      restored$.next(1)
    },
  }
}

describe('the clock of a server', () => {
  it('the clock continues from the last entry with a time, by the time that has passed', () => {
    const { now, pass, commit } = clock()
    pass(10)
    commit(['time', 5000])
    expect(now()).toBe(5000)
    pass(250.7)
    expect(now()).toBe(5250)
  })

  it('the clock takes the time from writes with a time to live, even with an idempotency key', () => {
    const { now, commit } = clock()
    commit(put('x', 1, 600))
    expect(now()).toBe(600)
    commit(['once', 'n', '', ['put', 'y', value, null, { ttl: 1, at: 700 }]])
    commit(['delete', 'y', null])
    expect(now()).toBe(700)
  })

  it('the clock follows the leader, even if it was ahead', () => {
    const { now, pass, commit } = clock()
    commit(['time', 1000])
    pass(10_000)
    commit(['time', 2000])
    expect(now()).toBe(2000)
  })

  it("the leader's clock does not lose the time that a commit takes", () => {
    const { now, pass, commit, lead } = clock()
    commit(['time', 1000], 1)
    lead(2)
    pass(500)
    const said = now()
    pass(300)
    commit(['time', said], 2)
    expect(now()).toBe(1800)
  })

  it('the clock does not go back for an older entry', () => {
    const { now, pass, commit, follow } = clock()
    follow(1)
    commit(['time', 1000])
    pass(100)
    commit(['time', 900])
    expect(now()).toBe(1100)
  })

  it('the clock continues from a snapshot', () => {
    const { now, pass, restore } = clock()
    pass(100)
    restore(4000)
    pass(5)
    expect(now()).toBe(4005)
  })
})

/** Expects proposals of the time at these marks. `next` says when the next key expires. */
function expectTimes(
  roles: string,
  { next, expired }: { readonly next: readonly boolean[]; readonly expired: readonly number[] },
  proposed: string,
  values: Readonly<Record<string, number>>,
): void {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  scheduler.run(({ cold, expectObservable }) => {
    const proposed$ = new Subject<unknown>()
    const looks = [...next]
    const counts = [...expired]
    const node = {
      role$: cold(roles, {
        l: { role: 'leader', term: 1 },
        f: { role: 'follower', term: 2 },
      }) as Observable<RoleStatus>,
      query: () =>
        of({ items: [], more: false, index: 1, now: 0, next: looks.shift() ? 9 : undefined }),
      propose: (command: Command) => {
        proposed$.next(command[1])
        const keys = Array.from({ length: counts.shift() ?? 0 }, String)
        const result = { ok: true, version: 1, expired: keys } as const
        return of(
          { type: 'committed', index: 1, term: 1 } as const,
          { type: 'applied', index: 1, term: 1, result } as const,
        )
      },
    }
    const clock = { now: () => scheduler.now() }
    expectObservable(merge(proposed$, expireKeys(node, clock, 3))).toBe(proposed, values)
  })
}

describe('proposing the time', () => {
  const always = [true, true, true, true]

  it('only the leader proposes the time', () => {
    expectTimes('f---l-------f----', { next: always, expired: [] }, '-------a--b------', {
      a: 7,
      b: 10,
    })
  })

  it('the time is proposed only while there are keys that expire', () => {
    const next = [false, true, false, true]
    expectTimes('l------------f', { next, expired: [1, 1] }, '------a-----b-', { a: 6, b: 12 })
  })

  it('the time is proposed again at once if more keys are due than one entry deletes', () => {
    const expired = [MAX_EXPIRED, MAX_EXPIRED, 7]
    expectTimes('l----f', { next: always, expired }, '---(aaa)', { a: 3 })
  })
})

/** Starts a server that leads, with a clock that the test moves. */
async function leading(options: Parameters<typeof start>[0] = {}) {
  let elapsed = 0
  const running = await start({ elapsed: () => elapsed, ...options })
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  const write = (key: string, ttl: number | string) =>
    running.ask(`/kv/${key}?ttl=${ttl}`, { method: 'PUT', body: 'v' })
  return { ...running, write, pass: (ms: number) => void (elapsed += ms) }
}

const isGone = ({ ask }: Pick<Running, 'ask'>, key: string) =>
  eventually(async () => (await ask(`/kv/${key}`)).status === 404 || undefined)

describe('PUT with ttl', () => {
  it('PUT, GET and a list return the remaining time to live', async () => {
    const running = await leading()
    const { write, ask, pass, put } = running
    expect(await write('x', 10)).toMatchObject({ status: 200, headers: { ttl: '10' } })
    await put('y', 'v')
    expect((await ask('/kv/x')).headers.ttl).toBe('10')
    pass(2500)
    await eventually(async () => (await ask('/kv/x')).headers.ttl === '8' || undefined)
    expect((await ask('/kv?prefix=x')).json.items).toMatchObject([{ key: 'x', ttl: 8 }])
    expect((await ask('/kv/y')).headers.ttl).toBeUndefined()
    pass(7500)
    await isGone(running, 'x')
    expect((await ask('/kv/y')).status).toBe(200)
  })

  it.each(['0', '-1', '1.5', 'x', '', '315360001'])('PUT refuses %s', async (ttl) => {
    const { write } = await leading()
    expect(await write('x', ttl)).toMatchObject({
      status: 400,
      json: { error: 'bad-parameter', message: containing('ttl') },
    })
  })

  it('an Idempotency-Key covers the time to live, but not the time of the request', async () => {
    const { ask, pass } = await leading()
    const put = (ttl: number) =>
      ask(`/kv/x?ttl=${ttl}`, { method: 'PUT', headers: { 'idempotency-key': 'k' } })
    const first = await put(10)
    pass(3000)
    const again = await put(10)
    expect(again).toMatchObject({ status: 200, json: first.json, headers: { ttl: '7' } })
    expect((await put(11)).status).toBe(422)
    await eventually(async () => (await ask('/kv/x')).headers.ttl === '7' || undefined)
  })
})

describe('expiry under a leader', () => {
  it('keys expire by the time that has passed, and not by a wall clock [F26] [F27]', async () => {
    const { ask, node } = await start()
    await eventually(async () => (await ask('/readyz')).status === 200 || undefined)
    await ask('/kv/x?ttl=3600', { method: 'PUT' })
    const wall = Date.now()
    for (const jump of [10 * 3_600_000, -wall]) {
      const told = node.history(1).length
      vi.spyOn(Date, 'now').mockReturnValue(wall + jump)
      await eventually(() => node.history(1).length > told + 3 || undefined)
      expect(Number((await ask('/kv/x')).headers.ttl)).toBeGreaterThan(3500)
    }
  })

  it('time without a leader does not shorten the life of a new key', async () => {
    const { write, ask, pass } = await leading()
    await write('x', 5)
    pass(5000)
    await isGone({ ask }, 'x')
    pass(3_600_000)
    await write('x', 5)
    pass(1000)
    await eventually(async () => (await ask('/kv/x')).headers.ttl === '4' || undefined)
  })

  it('a leader deletes more due keys than fit one entry without a pause', async () => {
    const { node, ask, pass } = await leading({})
    const keys = Array.from({ length: 2 * MAX_EXPIRED + 1 }, (_, i) => `k${i}`)
    await new Promise<void>((resolve, reject) => {
      let left = keys.length
      const applied = (): void => void (--left === 0 && resolve())
      for (const key of keys) {
        node.submit(['put', key, value, null, { ttl: 1000, at: 0 }], { applied, failed: reject })
      }
    })
    pass(1000)
    await isGone({ ask }, 'k2000')
    expect((await ask('/kv')).json.items).toEqual([])
  })
})

interface Seen {
  readonly id: number
  readonly type: string
  readonly key: string
  readonly version: number
}

describe('a watch of keys that expire', () => {
  it('a watch emits expired keys with the index of the entry, and resumes without a gap', async () => {
    const { url, write, ask, pass } = await leading()
    for (const key of ['a', 'b', 'c']) await write(key, 1)
    pass(1000)
    await isGone({ ask }, 'c')
    const events = async (query: string, count: number, seen?: number) => {
      const headers: Record<string, string> =
        seen === undefined ? {} : { 'last-event-id': String(seen) }
      const response = await fetch(`${url}/watch?${query}`, { headers })
      const found: Seen[] = []
      let text = ''
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
      while (found.length < count) {
        text += (await reader.read()).value ?? ''
        const blocks = text.split('\n\n')
        text = blocks.pop()!
        for (const block of blocks) {
          const data = /^data: (.*)$/m.exec(block)?.[1]
          const id = Number(/^id: (\d+)$/m.exec(block)?.[1])
          if (data !== undefined) found.push({ ...(JSON.parse(data) as Seen), id })
        }
      }
      await reader.cancel()
      return found
    }
    const gone = (await events('from=1', 6)).slice(3)
    const { version } = gone[0]!
    expect(gone).toEqual(
      ['a', 'b', 'c'].map((key, i) => ({
        id: i < 2 ? version - 1 : version,
        type: 'delete',
        key,
        version,
        expired: true,
      })),
    )
    const resumed = await events('', 3, gone[1]!.id)
    expect(resumed.map(({ key }) => key)).toEqual(['a', 'b', 'c'])
  })
})

describe('snapshots of keys that expire', () => {
  it('snapshots contain the time to live and the time of the log', async () => {
    const disk = memoryDisk()
    const before = await leading({ storage: memory(disk) })
    await before.write('x', 10)
    before.pass(4000)
    await eventually(async () => (await before.ask('/kv/x')).headers.ttl === '6' || undefined)
    await firstValueFrom(before.node.snapshot())
    before.stop()
    const after = await leading({ storage: memory(disk) })
    expect((await after.ask('/kv/x')).headers).toMatchObject({ ttl: '6', etag: containing('"') })
    after.pass(6000)
    await isGone(after, 'x')
    expect((await after.ask('/status')).json).toMatchObject({ snapshotIndex: aNumber })
  })
})
