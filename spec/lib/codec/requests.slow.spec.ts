// One table of values gives the same answers on a node, a thread and a client, in commands and in queries.
import { inspect } from 'node:util'
import { runInNewContext } from 'node:vm'
import { firstValueFrom, share } from 'rxjs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { z } from 'zod'
import { defineMachine, type NodeOf } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { replicaInMemory } from 'rxraft/replica'
import { decode, encodeResults } from '../../../adapters/machine/sqlite/thread/messages.ts'
import { message } from '../../../lib/codec.ts'
import { handleOf } from '../../extensions/thread/inProcess.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'
import { HIDING_PLACES, KEPT_PLACES, LOST_PLACES } from '../../support/hidingPlaces.ts'

const show = (value: unknown): string => inspect(value, { depth: Infinity })
const look = (_: number, { value }: { value: unknown }) => [show(value), value] as const
const keep = (n: number, command: { value: unknown }) => [n, look(n, command)] as const

const machine = defineMachine({
  initial: 0,
  commands: {
    money: (n) => [n, [new Money()]],
    look: keep,
    checked: { schema: z.object({ value: z.any() }), apply: keep },
  },
  queries: { look, money: () => [new Money()] },
})

class Dto {
  readonly id = 7
  double = undefined

  describe(): string {
    return `order ${this.id}`
  }
}

class Money {
  readonly #cents = 500

  toString(): string {
    return String(this.#cents)
  }
}

class Price extends Money {
  toJSON(): string {
    return String(this)
  }
}

class Wallet {
  toJSON(): object {
    return { money: new Money() }
  }
}

class Order {
  readonly prices = [1]

  get total(): number {
    return this.prices.length
  }
}

class Rows extends Array<number> {
  get total(): number {
    return this.length
  }
}

function cycle(): object {
  const self = { self: {} }
  return (self.self = self)
}

const same = (name: string, value: unknown) => [name, value, value] as const

/** What is sent, and what the handler gets. */
const ARRIVING: readonly (readonly [string, unknown, unknown])[] = [
  ...KEPT_PLACES.map(([name, { hide }]) => same(name, hide('bob'))),
  same('a Buffer', Buffer.from('cafe', 'hex')),
  same('an empty and a long Buffer', [Buffer.alloc(0), Buffer.alloc(70_000, 1)]),
  same('a Uint8Array', Uint8Array.of(1)),
  same('containers', [new Map([[1n, new Set([Buffer.of(1)])]]), new Date(5), /a/g, NaN]),
  same(
    'many rows',
    Array.from({ length: 300 }, (_, id) => ({ id })),
  ),
  ['a class with fields', new Dto(), { id: 7, double: undefined }],
  [
    'a class with toJSON',
    [new Price(), new URL('https://a.example')],
    ['500', 'https://a.example/'],
  ],
  ['no prototype', Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
  ['another realm', runInNewContext('({ list: [new Date(0)] })'), { list: [new Date(0)] }],
  ['the books of a library', Object.defineProperty({ a: 1 }, Symbol(), { value: 1 }), { a: 1 }],
]

/** What is sent, and the path in its error. */
const REFUSED: readonly (readonly [string, unknown, string])[] = [
  ...Object.entries(LOST_PLACES).map(
    ([name, path]) => [name, HIDING_PLACES[name]!.hide('bob'), path] as const,
  ),
  ['a private field without a getter', [new Money()], '[0].#cents'],
  ['a getter of a subclass of Array', Rows.of(1), '.total'],
  ['a field of a long Buffer', Object.assign(Buffer.alloc(9_999), { user: 1 }), '.user'],
  ['a field of an array with a hole', Object.assign(new Array(1), { user: 1 }), '.user'],
  ['a field of an error', Object.assign(new Error('late'), { code: 7 }), '.code'],
  ['an AggregateError', new AggregateError([new Error('a')]), '.errors'],
  ['such a cause', new Error('late', { cause: new AggregateError([1]) }), '.cause.errors'],
  ['a cycle', cycle(), '.self'],
]

type Target = Pick<NodeOf<typeof machine>, 'apply' | 'read' | 'liveQuery'>

const targets: Record<string, Target> = {}
const endings: (() => unknown)[] = []

async function clientOf(node: Parameters<typeof serveClients>[0]) {
  const options = { cluster: 'shop', listen: '127.0.0.1:0', allow: ALLOW_ALL }
  const notices$ = serveClients(node, options).pipe(share())
  const listening = firstValueFrom(notices$)
  notices$.subscribe()
  const client = connect({ cluster: 'shop', servers: [/\S+$/.exec((await listening).message)![0]] })
  endings.push(() => client.close())
  return client
}

beforeAll(async () => {
  const start = () => replicaInMemory({ machine, directory: '', log: false } as never)
  const [node, inThread] = [await start(), await start()]
  const thread = handleOf(inThread, { machine }).node
  const client = await clientOf(node)
  Object.assign(targets, { node, thread, client, 'client of a thread': await clientOf(thread) })
  endings.push(
    () => node.stop(),
    () => thread.stop(),
  )
})
afterAll(() => Promise.all(endings.map((end) => end())))

const WAYS: Record<
  string,
  (target: Target, request: { type: 'look'; value: unknown }) => Promise<unknown>
> = {
  command: (target, request) => target.apply(request),
  'command with a schema': (target, request) => target.apply({ ...request, type: 'checked' }),
  query: (target, request) => target.read(request),
  'query that is live': (target, request) => firstValueFrom(target.liveQuery(request)),
}

describe.each(['node', 'thread', 'client'])('on a %s', (where) => {
  describe.each(Object.entries(WAYS))('a %s', (way, call) => {
    const send = (value: unknown) => call(targets[where]!, { type: 'look', value })

    it.each(ARRIVING)('arrives with %s', async (_, sent, value) => {
      expect(await send(sent)).toStrictEqual([show(value), value])
    })

    it.each(REFUSED)('is refused with %s', async (_, sent, path) => {
      await expect(send(sent)).rejects.toMatchObject({
        name: 'NotReplicable',
        outcome: 'none',
        path: `${way.split(' ')[0]}.value${path}`,
      })
    })

    it('keeps the value that it had at the call', async () => {
      const create = () => [{ seat: 1 }, new Date(0), Buffer.of(1), new Set([1])] as const
      const [small, mixed] = [{ seats: [1] }, create()]
      const answers = Promise.all([send(small), send(mixed)])
      small.seats[0]!++
      Object.assign(mixed[0], { seat: mixed[1].setTime(2) })
      mixed[2].fill(0)
      mixed[3].clear()
      expect(await answers).toMatchObject([
        [show({ seats: [1] }), {}],
        [show(create()), {}],
      ])
    })
  })
})

it.each(['node', 'thread'])('the query of follow is plain data on a %s', async (where) => {
  const follow = (value: unknown) =>
    (targets[where] as NodeOf<typeof machine>).follow({ query: { type: 'look', value } })
  expect(() => follow(new Money())).toThrow('query.value.#cents')
  expect(await firstValueFrom(follow(new Price()))).toMatchObject({ state: ["'500'", '500'] })
})

it.each(['client', 'client of a thread'])(
  'a %s gets no result whose class keeps data from the codec',
  async (where) => {
    const client = targets[where]!
    await expect(client.read({ type: 'money' })).rejects.toThrow(
      'answer[0].#cents: a private field',
    )
    await expect(client.apply({ type: 'money' })).rejects.toMatchObject({ name: 'ResultLost' })
  },
)

it.each([
  ['a private field', [new Money()], 'answer[0].#cents: a private field'],
  ['one behind toJSON', new Wallet(), 'answer.money.#cents: a private field'],
  ['one in a Map', new Map([['a', new Money()]]), 'answer.get("a").#cents: a private field'],
  ['a getter', new Order(), 'answer.total: a getter'],
])('a result from the thread of SQLite is refused with %s', (_, result, words) => {
  const [[copy]] = decode(encodeResults([{ ok: true, result }])) as [[unknown]]
  for (const value of [result, copy]) expect(() => message('answer').encode(value)).toThrow(words)
})
