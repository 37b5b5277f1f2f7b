import { setImmediate as nextTurn } from 'node:timers/promises'
import { firstValueFrom, lastValueFrom, map, pipe, retry, Subject } from 'rxjs'
import { describe, expect, it, vi } from 'vitest'
import { decodeError, encodeError } from '../../../adapters/client/protocol/errorCodec.ts'
import { tokenOf } from '../../../adapters/client/protocol/token.ts'
import { MAX_SESSIONS } from '../../../adapters/client/serve/clientSessions.ts'
import { createPools, RequestMemory } from '../../../adapters/client/serve/requestMemory.ts'
import { MAX_WAITING } from '../../../adapters/client/serve/waitingRequests.ts'
import type { Caller } from '../../../adapters/client/server.ts'
import { memory } from '../../../adapters/storage/memory.ts'
import { message } from '../../../lib/codec.ts'
import { Diverged, MachineFailed, Overloaded, Stopped } from '../../../lib/protocol/errors.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { warnings } from '../../../node/notices/warnings.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { containing } from '../../kv/support.ts'
import { authority } from '../transport/certificates.ts'
import { ALL, HeldChecks, logged, traces, watch, yes } from './allowRig.ts'
import { TestCluster, useWireHere, Wire, type TestServer } from './harness.ts'
import { RawCaller } from './rawCaller.ts'

const applied = ({ node }: TestServer): number[] =>
  node.history(1, 10_000).map(({ command }) => command)

const outcomes = (calls: Promise<unknown>[]) =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'applied',
        ({ code }: { code: string }) => code,
      ),
    ),
  )

describe('async checks', () => {
  it('checks run side by side, and commands keep their order when later checks end first', async () => {
    const held = new HeldChecks<number>()
    const sites = await TestCluster.open('a', {
      allow: { command: (by) => by === 0 || held.check(by) },
    })
    const client = sites.client()
    await client.apply(0)
    const all = outcomes([1, 2, 0, 3, 4].map((by) => client.apply(by)))
    await eventually(() => held.asked.length === 4)
    for (const { value, answer } of held.asked.reverse()) {
      answer(value !== 2)
      await nextTurn()
    }
    expect(await all).toEqual(['applied', 'rejected', 'applied', 'applied', 'applied'])
    expect(applied(sites.all[0]!)).toEqual([0, 1, 0, 3, 4])
  })

  it('commands keep their order through retryable refusals, evicted sessions and transfers', async () => {
    let calls = 0
    async function command(by: number) {
      const call = calls++
      for (let turns = by % 5; turns > 0; turns--) await nextTurn()
      if (by % 7 === 0) return false
      return call % 211 !== 1 || new Overloaded('not now')
    }
    const sites = await TestCluster.open('abc', { allow: { command } }, { maxSessions: 1 })
    const client = sites.client({ timeout: 60_000, maxInFlight: 50 })
    const sent: number[] = []
    for (let round = 0; round < 3; round++) {
      const commands = Array.from({ length: 300 }, (_, i) => 2002 + 300 * round + i)
      sent.push(...commands)
      const all = outcomes(commands.map((by) => client.apply(by)))
      if (round === 1) await sites.changeLeader()
      expect(await all).toEqual(commands.map((by) => (by % 7 === 0 ? 'rejected' : 'applied')))
      if (round === 1)
        await eventually(async () =>
          firstValueFrom((await sites.leader()).node.session()).catch(() => false),
        )
    }
    expect(applied(await sites.leader())).toEqual(sent.filter((by) => by % 7 !== 0))
  })

  it('a later command does not open the session for which the first has to ask again', async () => {
    let later: Promise<string> | undefined
    const command = () => later !== undefined || new Overloaded('not now')
    const sites = await TestCluster.open('a', { allow: { command, query: yes } })
    const client = sites.client()
    // The response to the query follows the refusal, so the first command waits for its retry by then.
    const first = client.apply(1)
    await client.read('count').then(() => void (later = client.apply(2)))
    expect([await first, await later]).toEqual(['counted to 1', 'counted to 3'])
  })

  it('a query does not wait for the check of a command, and a command waits for that of a watch', async () => {
    const held = new HeldChecks<unknown>()
    const allow = { ...ALL, watch: held.check }
    const [site] = (await TestCluster.open('a', { allow, watch })).all
    const caller = await RawCaller.to(site!.address)
    const session = await caller.open(1)
    const ids = [caller.send('watch', 'topic'), caller.send('propose', 1, { session })]
    expect(await caller.ask('query', 'count')).toMatchObject({ value: 0 })
    expect(caller.responses.filter(({ id }) => ids.includes(id))).toEqual([])
    held.asked[0]!.answer(true)
    expect(await caller.responseTo(ids[1]!)).toMatchObject({ value: 'counted to 1' })
  })

  it.each(['cancelled', 'disconnected'])(
    'a stream that is %s during its check never begins',
    async (end) => {
      const held = new HeldChecks<unknown>()
      const topics = vi.fn(watch)
      const sites = await TestCluster.open('a', {
        allow: { ...ALL, watch: held.check },
        watch: topics,
      })
      const caller = await RawCaller.to(sites.addresses[0]!)
      const id = caller.send('watch', 'topic')
      await eventually(() => held.asked[0])
      // A second secret makes the server close the connection.
      if (end === 'cancelled') caller.send('cancel', undefined, { id })
      else caller.send('secret', new Uint8Array(16))
      await (end === 'cancelled' ? caller.ask('query', 'count') : caller.raw.closed())
      held.asked[0]!.answer(true)
      await sites.client().read('count')
      expect(topics).not.toHaveBeenCalled()
    },
  )

  it('a refusal after an attempt without a response has an unknown outcome', async () => {
    let attempts = 0
    const command = (by: number) => by === 0 || (attempts++ === 0 && (wire.cut(), true))
    const sites = await TestCluster.open('a', { allow: { command } })
    const wire: Wire = await Wire.to(sites.addresses[0]!)
    const client = sites.client({ servers: [wire.address] })
    await client.apply(0)
    await expect(client.apply(1)).rejects.toMatchObject({ code: 'rejected', outcome: 'unknown' })
  })

  it('`retry()` asks again after a check that has failed, but not after one that has refused', async () => {
    let calls = 0
    const command = (by: number) =>
      ++calls % 2 === 1 && by > 0 ? Promise.reject(new Error('down')) : by > 0
    const client = (await TestCluster.open('a', { allow: { command } }, { log: false })).client()
    const propose = (by: number) => firstValueFrom(client.propose(by).pipe(retry(3)))
    for (const result of ['counted to 1', 'counted to 2'])
      expect(await propose(1)).toMatchObject({ result })
    await expect(propose(-1)).rejects.toMatchObject({ code: 'rejected', hasCheckFailed: false })
    expect(calls).toBe(5)
  })

  it('a command that times out behind the check of the first one names the session', async () => {
    const held = new HeldChecks<number>()
    const client = (await TestCluster.open('a', { allow: { command: held.check } })).client()
    const first = client.apply(1)
    await eventually(() => held.asked[0])
    await expect(client.apply(2, { timeout: 1 })).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'none',
      message: containing('session'),
    })
    held.asked[0]!.answer(true)
    expect(await first).toBe('counted to 1')
  })

  it('a `checkRequest` that outlasts the handshake is logged, and a longer `helloTimeout` admits its client', async () => {
    useWireHere('ws')
    const held = new HeldChecks<unknown>()
    const { messages, log } = logged('check-failed')
    const sites = await TestCluster.open(
      'a',
      { checkRequest: held.check, helloTimeout: 60_000 },
      { log },
    )
    const hasty = sites.client({ helloTimeout: 50 })
    await expect.poll(() => messages[0]).toContain('raise helloTimeout')
    hasty.close()
    const count = sites.client({ helloTimeout: 60_000, token: 'patient' }).read('count')
    const isPatient = ({ value }: { value: unknown }) => tokenOf(value as never) === 'patient'
    const { answer } = await eventually(() => held.asked.find(isPatient))
    answer(undefined as never)
    expect(await count).toBe(0)
  })

  it('the default log prints each error of a check once, however often it is repeated', () => {
    const lines: string[] = []
    const log = warnings('a', (line) => lines.push(line))
    for (const message of ['threw: x', 'threw: x (and 7 more like it)', 'threw: y'])
      log({ type: 'notice', source: 'transport', code: 'check-failed', message })
    expect(lines).toEqual(['rxraft a: threw: x', 'rxraft a: threw: y'])
  })

  it('an async option `watch` is refused with its remedy, also if it rejects', async () => {
    const sites = await TestCluster.open('a', {
      watch: () => Promise.reject(new Error('no')) as never,
    })
    await expect(firstValueFrom(sites.client().watch('topic'))).rejects.toThrow('allow.watch')
  })

  it('`checkRequest` and `needsSecret` may be async, and their failure closes one connection', async () => {
    useWireHere('ws')
    const { messages, log } = logged('check-failed')
    const has = async (word: string, { headers }: NonNullable<Caller['request']>) => {
      await nextTurn()
      const protocols = headers['sec-websocket-protocol']!
      if (protocols.includes(`breaks-${word}`)) throw new Error('private')
      return protocols.includes(word)
    }
    const sites = await TestCluster.open(
      'a',
      {
        secret: 'a secret that is long enough',
        checkRequest: async (request) => ((await has('stranger', request)) ? 'log in' : undefined),
        needsSecret: (request) => has('robot', request),
      },
      { log },
    )
    const read = (token: string, more = {}) => sites.client({ token, ...more }).read('count')
    await expect(read('stranger')).rejects.toThrow('log in')
    await expect(read('robot')).rejects.toThrow('it asks for a secret')
    for (const token of ['breaks-stranger', 'breaks-robot'])
      await expect(read(token, { timeout: 300 })).rejects.toMatchObject({
        message: expect.not.stringContaining('private') as unknown,
      })
    await expect.poll(() => messages).toContainEqual(containing('checkRequest threw an error'))
    expect([
      await read('ann'),
      await read('robot', { secret: 'a secret that is long enough' }),
    ]).toEqual([0, 0])
  })
})

describe('what a check sees', () => {
  it('a check sees each command once, also those around the first allowed one', async () => {
    const command = vi.fn((by: number) => by > 0)
    const sites = await TestCluster.open('a', { allow: { command } })
    const client = sites.client()
    const commands = [-1, -2, 3, 3, -4]
    expect(
      (await outcomes(commands.map((by) => client.apply(by)))).map((it) => it === 'applied'),
    ).toEqual(commands.map((by) => by > 0))
    expect(command.mock.calls.map(([by]) => by)).toEqual(commands)
  })

  it('the command that has opened a session vouches for no other', async () => {
    const sites = await TestCluster.open('a', { allow: { command: (by) => by === 1 } })
    const caller = await RawCaller.to(sites.addresses[0]!)
    const session = await caller.open(1)
    expect(await caller.ask('propose', 2, { session })).toMatchObject({ type: 'rejected' })
  })

  it('a check sees the token and the request of a WebSocket, and only a proven name over TCP', async () => {
    const callers: Caller[] = []
    const allow = { query: (_: unknown, caller: Caller) => callers.push(caller) > 0 }
    const { issue } = authority()
    const secret = 'a secret that is long enough'
    const read = async (server: object, client: object) =>
      (await TestCluster.open('a', { allow, ...server })).client(client).read('count')
    await read({ tls: issue(['raft://shop/a']) }, { tls: issue(['raft://shop%2Fclients/ann']) })
    await read({ secret }, { secret })
    useWireHere('ws')
    await read({}, { token: 'bobs' })
    const address = '127.0.0.1'
    expect(callers.map(({ request, ...rest }) => ({ ...rest, url: request?.url }))).toEqual([
      { address, certificate: 'ann' },
      { address },
      { address, token: 'bobs', url: '/clients' },
    ])
  })
})

it('the failure of a server tells a client nothing of its cause', async () => {
  let isBroken = false
  const storage: Storage = pipe(
    map((request) => {
      if (isBroken) throw new Error("a quote of Ann's command")
      return request
    }),
    memory(),
  )
  const sites = await TestCluster.open('a', { allow: ALL }, { storage, log: false })
  const failure = lastValueFrom(sites.all[0]!.node.leader$).catch(String)
  const caller = await RawCaller.to(sites.addresses[0]!)
  const session = await caller.open(1)
  caller.send('commits', undefined, { number: 1 })
  isBroken = true
  caller.send('propose', 1, { session })
  expect(await failure).toContain('Ann')
  await caller.raw.closed()
  expect(JSON.stringify(caller.responses)).not.toContain('Ann')
})

it.each([
  new Stopped('unknown', { cause: new Error('Ann') }),
  new Diverged(1, 'failed: Ann', 'succeeded', 'b'),
  new MachineFailed('apply entry 1', 1, 'Ann'),
])('a client gets the code and the outcome of $code, but not its message', (error) => {
  const codec = message<unknown>('error')
  expect(decodeError(encodeError(error, codec), codec)).toMatchObject({
    kind: error.code,
    outcome: error.outcome,
    message: `the server has failed (${error.code}): see its log`,
  })
})

describe('the limits of one connection', () => {
  it('sessions beyond the limit are refused without an entry, unless earlier ones have expired', async () => {
    const [site] = (await TestCluster.open('a', { allow: ALL }, { maxSessions: MAX_SESSIONS })).all
    const caller = await RawCaller.to(site!.address)
    const before = await traces(site!.node)
    const asked = Array.from({ length: 50 }, () => caller.send('sessionFor', 1))
    for (const id of asked) caller.send('cancel', undefined, { id })
    await Promise.all(asked.map((id) => caller.responseTo(id)))
    expect(await caller.ask('sessionFor', 1)).toMatchObject({ type: 'overloaded' })
    expect((await traces(site!.node)).lastIndex).toBe(before.lastIndex + MAX_SESSIONS)
    await firstValueFrom(site!.node.session())
    expect(await caller.ask('sessionFor', 1)).toMatchObject({ type: 'session' })
  })

  it('requests that wait for checks are limited, also if they are cancelled', async () => {
    const held = new HeldChecks<unknown>()
    const sites = await TestCluster.open('a', {
      allow: { query: (query) => query === 'now' || held.check(query) },
    })
    const caller = await RawCaller.to(sites.addresses[0]!)
    for (let i = 0; i < MAX_WAITING; i++)
      caller.send('cancel', undefined, { id: caller.send('query', 'later') })
    expect(await caller.ask('query', 'later')).toMatchObject({ type: 'overloaded' })
    expect(held.asked).toHaveLength(MAX_WAITING)
    expect(await sites.client().read('now')).toBe(0)
    for (const { answer } of held.asked) answer(true)
    expect(await caller.ask('query', 'now')).toMatchObject({ type: 'answer' })
  })

  it('streams count as requests, and one whose number is in use ends the connection with all its streams', async () => {
    const grown$ = new Subject<void>()
    const options = { allow: ALL, maxRequests: 2, watch: () => ({ ...watch(), grown$ }) }
    const caller = await RawCaller.to((await TestCluster.open('a', options)).addresses[0]!)
    const open = async () => (await caller.ask('watch', 'topic', { number: 1 })).type
    expect([await open(), await open(), await open()]).toEqual(['event', 'event', 'overloaded'])
    caller.send('watch', 'topic', { id: 2 })
    await caller.raw.closed()
    expect(grown$.observed).toBe(false)
  })

  it('the memory of a request counts until its check has ended', () => {
    const pools = createPools()
    const requests = new RequestMemory(pools)
    requests.reserve(1, 'command', 5000)
    const release = requests.hold(1)!
    requests.releaseAll()
    expect(pools['command']!.used).toBe(5000)
    release()
    expect(pools['command']!.used).toBe(0)
  })
})

describe('the options', () => {
  it.each([
    [{ allow: { commands: yes } }, 'one of command, query, commits, watch'],
    [
      { allow: { query: true } },
      'allow.query is true: it should be a function, such as () => true',
    ],
    [{ allow: yes }, 'a function for each kind of request'],
    [{ allow: null }, 'a function for each kind of request'],
    [{ checkCommand: () => 'no' }, 'write allow'],
    [{ checkCommits: () => 'no' }, 'write allow'],
    [{ allow: {}, checkQuestion: yes }, 'write allow'],
    [{ alow: {} }, 'write allow'],
  ])('%o is refused at the call', async (options, words) => {
    await expect(TestCluster.open('a', options as never)).rejects.toThrow(words)
  })
})
