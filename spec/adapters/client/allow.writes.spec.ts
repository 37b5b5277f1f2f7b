import { setImmediate as nextTurn } from 'node:timers/promises'
import { firstValueFrom, NEVER } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { REQUESTS } from '../../../adapters/client/serve/requestTable.ts'
import { clientService } from '../../../kv/clients/clientService.ts'
import { msgpack } from '../../../lib/codec.ts'
import { Overloaded } from '../../../lib/protocol/errors.ts'
import { defineMachine } from '../../../node/main.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { HIDING_PLACES, KEPT_PLACES, LOST_PLACES } from '../../support/hidingPlaces.ts'
import { ALL, IN_A_HURRY, logged, yes } from './allowRig.ts'
import { TestCluster, useWireHere } from './harness.ts'
import { RawCaller, type RequestType } from './rawCaller.ts'

// What a check writes into a request counts, exactly once.

interface Named {
  user: unknown
}

const post = (posts: number, { user }: Named) => [posts + 1, user] as const
const schema = z.object({ user: z.coerce.string() })
const machine = defineMachine({
  initial: 0,
  commands: {
    plain: post,
    schema: { schema, apply: post },
    asyncSchema: { schema: schema.refine(() => Promise.resolve(true)), apply: post },
  },
  queries: { posts: (posts, { user }: Named) => `${String(user)} ${posts}` },
})
const TYPES = ['plain', 'schema', 'asyncSchema']
const POST = { type: 'plain', user: 'ann' }
const POSTS = { type: 'posts', user: 'ann' }

const watch = ({ user }: Named) => ({
  from: 1,
  grown$: NEVER,
  read: (from: number) => ({ items: from === 1 ? [{ index: 1, item: user }] : [], next: 2 }),
})

async function open(options: object, more: object = {}, ids = 'a') {
  const sites = await TestCluster.open(
    ids,
    { watch, ...options } as never,
    { machine, ...more } as never,
  )
  const { node, address } = await sites.leader()
  return { sites, node, address }
}

/** A prefix shows both a lost write and a repeated one. */
const write = (value: Named): undefined => void (value.user = `bob/${String(value.user)}`)
const allowWith = (check: (value: Named) => unknown) => ({
  allow: { command: check, query: check, watch: check, commits: yes },
})

const CHECKS = {
  'a check': allowWith((value) => write(value) ?? true),
  'an async check': allowWith((value) => nextTurn(value).then(write).then(yes)),
}

describe.each(['tcp', 'ws'] as const)('over %s', (wire) => {
  it.each(Object.entries(CHECKS))('what %s writes counts in each request', async (_, options) => {
    useWireHere(wire)
    const { sites, node, address } = await open(options)
    const client = sites.client()
    const cases: Partial<Record<RequestType, () => Promise<void>>> = {
      async query() {
        expect(await client.read(POSTS as never)).toBe('bob/ann 0')
      },
      async liveQuery() {
        const seen: unknown[] = []
        const live = client.liveQuery(POSTS as never).subscribe((it) => seen.push(it))
        for (const count of [1, 2, 3]) {
          await eventually(() => seen.length === count)
          if (count < 3) await client.apply(POST as never)
        }
        live.unsubscribe()
        expect(seen).toEqual(['bob/ann 0', 'bob/ann 1', 'bob/ann 2'])
      },
      async sessionFor() {
        for (const type of TYPES)
          expect(await sites.client().apply({ ...POST, type } as never), type).toBe('bob/ann')
      },
      async propose() {
        for (const type of TYPES)
          expect(await client.apply({ ...POST, type } as never), type).toBe('bob/ann')
      },
      async commits() {
        expect((await firstValueFrom(client.commits(1))).command).toMatchObject({ user: 'bob/ann' })
      },
      async watch() {
        const { value } = await (await RawCaller.to(address)).ask('watch', POSTS, { number: 1 })
        expect(value).toBe('allow' in options ? 'bob/ann' : 'ann')
      },
    }
    const checked = Object.entries(REQUESTS).filter(([, { needs }]) => needs !== 'nothing')
    expect(Object.keys(cases).sort()).toEqual(checked.map(([type]) => type).sort())
    for (const run of Object.values(cases)) await run()
    expect(await firstValueFrom(node.query(POSTS as never))).toBe('ann 8')
  })
})

describe('commands', () => {
  it.each(TYPES)('a write counts in the retries of a command of the type %s', async (type) => {
    let calls = 0
    const check = (value: Named) => write(value) ?? (++calls % 2 === 0 || new Overloaded('later'))
    const client = (await open(allowWith(check))).sites.client()
    for (let i = 0; i < 2; i++)
      expect(await client.apply({ ...POST, type } as never)).toBe('bob/ann')
    expect(calls).toBe(4)
  })

  it('a write counts in a first command that is sent again to another leader', async () => {
    const { sites, address } = await open(
      CHECKS['a check'],
      { electionTimeout: [500, 1000] },
      'abc',
    )
    const secret = new Uint8Array(16)
    const session = await (await RawCaller.to(address, { secret })).open(POST)
    const leader = await sites.changeLeader()
    const caller = await RawCaller.to(leader.address, { secret })
    for (let i = 0; i < 2; i++)
      expect((await caller.ask('propose', POST, { session })).value).toBe('bob/ann')
    expect(await firstValueFrom(leader.node.query(POSTS as never))).toBe('ann 1')
  })

  it('a first command that comes later than a check may take is checked again', async () => {
    let calls = 0
    const command = (value: Named) => Boolean((value.user = ++calls))
    const allow = { command, query: () => new Promise(yes) }
    const caller = await RawCaller.to((await open({ allow, ...IN_A_HURRY }, { log: yes })).address)
    const session = await caller.open(POST)
    await caller.ask('query', POSTS)
    expect((await caller.ask('propose', POST, { session })).value).toBe(2)
  })

  const json = {
    encode: (value: unknown) => Buffer.from(JSON.stringify(value)),
    decode: (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString()),
  }
  describe.each([true, false])('with ordered: %s', (ordered) => {
    it.each([
      ['a function', yes, 'wrote no plain data', msgpack()],
      ['too much', 'x'.repeat(2000), '1024', msgpack()],
      ['what its own codec refuses', 1n, 'wrote no plain data', json],
    ])('a check that writes %s fails that one command', async (_, user, words, codec) => {
      const check = (value: Named) => value.user !== 'ann' || Boolean((value.user = user))
      const { sites } = await open(allowWith(check), { codec, maxCommandBytes: 1024, log: yes })
      const client = sites.client({ ordered, codec: codec as never })
      const calls = ['ann', 'bob', 'ann', 'bob'].map((name) =>
        client.apply({ ...POST, user: name } as never).catch((error: unknown) => error),
      )
      const error = { outcome: 'none', message: expect.stringContaining(words) as unknown }
      expect(await Promise.all(calls)).toMatchObject([error, 'bob', error, 'bob'])
    })
  })

  it.each([
    ['the checks of the store', { allow: clientService(undefined!, undefined!, 9).allow }, 0],
    ['a check', { allow: ALL }, 1],
  ])('a server with %s encodes a command only if it must', async (_, options, expected) => {
    let count = 0
    const inner = msgpack()
    const codec = { ...inner, encode: (value: unknown) => (count++, inner.encode(value)) }
    const { sites } = await open(options, { codec, machine: { initial: 0, apply: () => [0, 0] } })
    await sites.client().apply(['delete', 'key', null] as never)
    expect(count).toBe(expected)
  })
})

class Account {
  readonly tenant = 'bob'
}

const hidden = (name: string) => HIDING_PLACES[name]!.hide('bob')

it('a check that writes no plain data refuses its query or topic, and the log names the field', async () => {
  let user: unknown
  const { messages, log } = logged('check-failed')
  const { sites } = await open(
    allowWith((value) => Boolean((value.user = user))),
    { log },
  )
  const client = sites.client()
  const objects = [new Account(), new URL('https://example.com'), hidden('a proxy')]
  for (user of [...objects, ...Object.keys(LOST_PLACES).map(hidden)]) {
    const calls = [
      client.query(POSTS as never),
      client.liveQuery(POSTS as never),
      client.watch(POSTS, 1),
    ]
    for (const call$ of calls)
      await expect(firstValueFrom<unknown>(call$)).rejects.toThrow('wrote no plain data')
  }
  expect(messages[0]).toContain(
    'query.user: an object of a class cannot be replicated: send plain data',
  )
})

describe('live queries', () => {
  const shared = ['']
  it.each<[string, (user: string) => unknown]>([
    ['a string', (user) => user],
    ['an array that changes in place', (user) => shared.fill(user)],
  ])('each answer is for the user of its own check, written as %s', async (_, form) => {
    let user = 'admin'
    const { sites, node } = await open(allowWith((value) => Boolean((value.user = form(user)))))
    const seen: unknown[] = []
    sites
      .client()
      .liveQuery(POSTS as never)
      .subscribe((it) => seen.push(it))
    for (const [i, next] of ['guest', 'guest', 'admin'].entries()) {
      await eventually(() => seen.length > i)
      user = next
      await node.apply(POST as never)
    }
    await expect.poll(() => seen).toEqual(['admin 0', 'guest 1', 'guest 2', 'admin 3'])
  })

  it.each([
    ['it goes on with the new user', 'guest', ['admin 0', 'guest 1']],
    ['a refusal takes its place', undefined, ['admin 0', 'log in first']],
    ['it reaches a user who may still see it', 'admin', ['admin 0', 'only for admin']],
  ])('the error of a handler needs a check as an answer does: %s', async (_, next, expected) => {
    let user: string | undefined = 'admin'
    const query = (posts: number, { user }: Named) => {
      if (posts > 0 && user === 'admin') throw new Error('only for admin')
      return `${String(user)} ${posts}`
    }
    const { sites, node } = await open(
      allowWith((value) => (value.user = user) !== undefined || 'log in first'),
      { machine: { initial: 0, apply: post, query } },
    )
    const seen: unknown[] = []
    sites
      .client()
      .liveQuery(POSTS as never)
      .subscribe({
        next: (it) => seen.push(it),
        error: (error: unknown) => seen.push(String(error)),
      })
    await eventually(() => seen.length === 1)
    user = next
    await node.apply(POST as never)
    await eventually(() => seen.length === 2)
    expect(seen).toEqual(expected.map((it) => expect.stringContaining(it) as unknown))
  })

  it.each(KEPT_PLACES)(
    'each answer is for the user of its own check, who is in %s',
    async (_, { hide, find }) => {
      let user = 'ann'
      const query = (posts: number, { user }: Named) => `${String(find(user as never))} ${posts}`
      const { sites, node } = await open(
        allowWith((value) => Boolean((value.user = hide(user)))),
        { machine: { initial: 0, apply: post, query } },
      )
      const seen: unknown[] = []
      sites
        .client()
        .liveQuery(POSTS as never)
        .subscribe((it) => seen.push(it))
      await eventually(() => seen.length === 1)
      user = 'bob'
      await node.apply(POST as never)
      await eventually(() => seen.length === 2)
      expect(seen).toEqual(['ann 0', 'bob 1'])
    },
  )

  it('pages whose checks write equal data share one run, which no recheck repeats', async () => {
    let runs = 0
    const query = (posts: number) => (runs++, posts)
    const check = (value: Named) => Boolean((value.user = { id: 7, since: new Date(0) }))
    const more = { machine: { initial: 0, apply: post, query }, strict: false }
    const { sites, node } = await open(allowWith(check), more)
    const seen: unknown[] = []
    const client = sites.client()
    for (let i = 0; i < 50; i++)
      client.liveQuery({ ...POSTS, user: i } as never).subscribe((it) => seen.push(it))
    await eventually(() => seen.length === 50)
    runs = 0
    await node.apply(POST as never)
    await eventually(() => seen.length === 100)
    // The entry that opens the session may cause a run too.
    expect(runs).toBeLessThanOrEqual(2)
  })

  it('each check gets the binary values that the client has sent', async () => {
    const { sites, node } = await open(allowWith(({ user }) => ++(user as Uint8Array)[0]! > 0))
    const seen: unknown[] = []
    const query = { ...POSTS, user: Uint8Array.of(1) }
    sites
      .client()
      .liveQuery(query as never)
      .subscribe((it) => seen.push(it))
    for (const count of [1, 2]) {
      await eventually(() => seen.length === count)
      await node.apply(POST as never)
    }
    await expect.poll(() => seen).toEqual(['2 0', '2 1', '2 2'])
  })
})
