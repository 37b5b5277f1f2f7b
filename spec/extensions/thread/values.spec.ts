// A result crosses as `replica()` would give it, or its use fails and names the field.
import { inspect } from 'node:util'
import { filter, firstValueFrom, lastValueFrom } from 'rxjs'
import { z } from 'zod'
import { defineMachine, msgpack, NoSpace, type NodeOf } from 'rxraft'
import { replicaInMemory } from 'rxraft/replica'
import { Table } from 'rxraft/table'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { HIDING_PLACES } from '../../support/hidingPlaces.ts'
import { handleOf } from './inProcess.ts'

/** A value, and what a program reads of it. */
interface Sample {
  readonly make: () => unknown
  readonly look: (value: never) => unknown
}

const TENANT = Symbol.for('tenant')
const LOCAL = Symbol('local')

class Account {
  constructor(readonly values: { tenant: string }) {}

  get tenant(): string {
    return this.values.tenant
  }

  get twin(): Account {
    return new Account(this.values)
  }

  isOf(tenant: string): boolean {
    return this.tenant === tenant
  }
}

/** As a row of an ORM, it leads to much that cannot cross. */
class Model extends Account {
  readonly connection = { query: () => 1, opened: Promise.resolve(), rows: upTo(11_000) }

  toJSON(): object {
    return { tenant: this.tenant }
  }
}

let rows: object[] | undefined
const upTo = (length: number) => (rows ??= Array.from({ length }, () => ({})))

class Money {
  constructor(readonly cents: number) {}
  toJSON = (): string => this.toString()
  toString = (): string => (this.cents / 100).toFixed(2)
}

class SoldOut extends RangeError {
  override readonly name = 'SoldOut'
  readonly seats = [{ id: Buffer.of(1), at: new Date(0) }]
}

class Refused extends Error {
  get status(): number {
    return 403
  }
}

class Basket extends Map<string, number> {
  readonly owner = 'bob'
}

const sample = <T>(make: () => T, look: (value: T) => unknown): Sample => ({ make, look })
const account = () => new Account({ tenant: 'bob' })
const model = () => new Model({ tenant: 'bob' })
const hex = (bytes: Buffer) => Buffer.isBuffer(bytes) && bytes.toString('hex')

// Each thread has its own WeakMap, so no copy has the identity of an object.
const PLACES = Object.entries(HIDING_PLACES).filter(([name]) => !name.includes('identity'))

const SAMPLES: Record<string, Sample> = {
  ...Object.fromEntries(
    PLACES.map(([name, it]) => [name, { make: () => it.hide('bob'), look: it.find }]),
  ),
  'a Buffer': sample(() => Buffer.of(1, 2), hex),
  'a long Buffer with a field': sample(
    () => Object.assign(Buffer.alloc(99), { user: 'bob' }),
    (it) => [hex(it), it.user],
  ),
  'a Uint8Array': sample(() => Uint8Array.of(1), Buffer.isBuffer.bind(Buffer)),
  'a Buffer in a Map beside a class': sample(
    () => [new Map([[1, Buffer.of(1)]]), account()] as const,
    ([it]) => hex(it.get(1)!),
  ),
  'a Buffer in a table': sample(
    () => Table.empty<number, { id: Buffer }>().with(1, { id: Buffer.of(7) }),
    (it) => hex(it.get(1)!.id),
  ),
  'an error': sample(
    () => new SoldOut('no seats', { cause: Object.assign(new Error('late'), { code: 7 }) }),
    (it) => [it instanceof RangeError, String(it), JSON.stringify(it), it.cause, { ...it }],
  ),
  'an error of rxraft': sample(
    () => ({ error: new NoSpace('full') }),
    ({ error }) => [error instanceof NoSpace, error.code, error.message, error.outcome],
  ),
  'the fields of a class': sample(account, (it) => [{ ...it }, it.constructor.name, inspect(it)]),
  'a getter of a class': sample(account, (it) => it.tenant),
  'a getter that leads on for ever': sample(account, (it) => it.twin.twin.twin.tenant),
  'a method': sample(account, (it) => it.isOf('bob')),
  'what toJSON shows': sample(model, (it) => [it.tenant, JSON.stringify(it)]),
  'what toJSON hides': sample(model, (it) => it.values.tenant),
  'a promise that toJSON hides': sample(model, (it) => typeof it.connection.opened),
  'a class with a text as its JSON': sample(
    () => new Money(150),
    (it) => [JSON.stringify(it), String(it)],
  ),
  'a class with only a text': sample(
    () => Object.create({ toString: () => 'seven' }) as { toString(): string },
    (it) => String(it),
  ),
  'a class with only a number': sample(() => Object.create({ valueOf: () => 7 }) as object, Number),
  'a URL': sample(() => new URL('https://example.com/a'), String),
  'a subclass of Map': sample(
    () => new Basket([['a', 1]]),
    (it) => [it.get('a'), it.owner, it instanceof Map],
  ),
  'a match': sample(
    () => /(?<user>b.b)/.exec('a bob')!,
    (it) => [[...it], it.index, it.groups],
  ),
  'a pattern': sample(
    () => Object.assign(/a/g, { lastIndex: 1 }),
    (it) => [it.lastIndex, String(it)],
  ),
  'a key of Symbol.for': sample(
    () => ({ [TENANT]: 'bob' }),
    (it) => ({ ...it })[TENANT],
  ),
  'a value of Symbol.for': sample(
    () => ({ one: TENANT, all: new Set([TENANT]) }),
    ({ one, all }) => [one === TENANT, all.has(TENANT)],
  ),
  'the fields beside a symbol key': sample(
    () => ({ [LOCAL]: 1, user: 'bob' }),
    (it) => [it.user, JSON.stringify(it), 'other' in it],
  ),
  'a field __proto__ beside a class': sample(
    () => ({ ...(JSON.parse('{"__proto__":1}') as object), account: account() }),
    Object.keys,
  ),
  'an object that contains itself': sample(
    () => ((it) => Object.assign(it, { it }))(account()),
    ({ it }) => (it as unknown as { it: unknown }).it === it,
  ),
}

/** The samples whose use fails, with the field that the error names. All others must arrive. */
const FAILS = {
  'a symbol key': 'value[Symbol(user)]',
  'a symbol': 'value.user',
  'a function': 'value.user',
  'a method': 'value.isOf',
  'a proxy': 'value.user',
  'a promise that toJSON hides': 'value.connection.opened',
}

const FAILS_IN_RESULTS: Record<string, string> = {
  ...FAILS,
  'a getter that leads on for ever': 'value.twin',
}

interface Named {
  readonly name: string
}

const look = ({ name, value }: Named & { value: unknown }) => SAMPLES[name]!.look(value as never)
const make = ({ name }: Named) => ({ value: SAMPLES[name]!.make() })

const machine = defineMachine({
  initial: 0,
  commands: {
    make: (n, named: Named) => [n, make(named)],
    user: (n) => [n, { id: 1, password: 'secret', toJSON: () => ({ id: 1 }) }],
    open: {
      schema: z.object({
        account: z.object({ tenant: z.string().optional() }),
        id: z.string().optional(),
        key: z.instanceof(Buffer).transform(hex).optional(),
      }),
      apply: (n, command) => [n, command],
    },
  },
  queries: {
    make: (_, named: Named) => make(named),
    fail(): never {
      throw Object.assign(new Refused('no'), { errors: [1], toString: () => 'refused' })
    },
  },
})

type Node = NodeOf<typeof machine>

let handle: Node
beforeAll(async () => {
  const replica = await replicaInMemory({ machine, directory: '', log: false } as never)
  handle = handleOf(replica, { machine }).node as unknown as Node
})
afterAll(() => handle.stop())

async function check(name: string, field: string | undefined, call: () => Promise<unknown>) {
  if (field !== undefined) return expect(call()).rejects.toThrow(field)
  expect(await call()).toStrictEqual(look({ name, ...make({ name }) }))
}

const GETS: Record<string, (call: { type: 'make' } & Named) => Promise<unknown>> = {
  read: (call) => handle.read(call),
  apply: (call) => handle.apply(call),
  propose: async (call) =>
    Reflect.get(await lastValueFrom(handle.propose(call)), 'result') as unknown,
  submit: (call) => new Promise((applied, failed) => handle.submit(call, { applied, failed })),
  async commits$(call) {
    const commit = firstValueFrom(handle.commits$.pipe(filter((it) => it.ok)))
    await handle.apply(call).catch(() => undefined)
    const { result } = (await commit) as { result: { value?: { user?: unknown } } }
    // A stream goes on, with an error in the place of the field.
    if (result.value?.user instanceof Error) throw result.value.user
    return result
  },
}

describe.each(Object.keys(GETS))('a result of %s', (way) => {
  it.each(Object.keys(SAMPLES))('has %s, or fails and names it', (name) =>
    check(name, FAILS_IN_RESULTS[name], async () =>
      look({ name, ...((await GETS[way]!({ type: 'make', name })) as { value: unknown }) }),
    ),
  )
})

it('a result shows a client nothing that its `toJSON` hides', async () => {
  const result = await handle.apply({ type: 'user' })
  expect(JSON.stringify(result)).toBe('{"id":1}')
  expect(() => msgpack().encode(result)).toThrow('toJSON')
})

it('a thrown error has its getters and fields, and gives a text', async () => {
  const error = (await handle.read({ type: 'fail' }).catch((it: unknown) => it)) as Refused
  expect([error.status, { ...error }, String(error)]).toEqual([403, { errors: [1] }, 'Error: no'])
})

describe.each(['apply', 'propose', 'submit'])('the schema of a command of %s', (way) => {
  const open = (fields: object) => GETS[way]!({ type: 'open', ...fields } as never)

  it('gets a getter, or fails and names it', async () => {
    await expect(open({ account: account() })).rejects.toThrow('command.account.tenant')
    expect(await open({ account: model() })).toMatchObject({ account: { tenant: 'bob' } })
  })

  it('gets a Buffer', async () => {
    expect(await open({ account: {}, key: Buffer.of(255) })).toMatchObject({ key: 'ff' })
  })

  it('gets the text that the log has for an object', async () => {
    expect(await open({ account: {}, id: new Money(150) })).toMatchObject({ id: '1.50' })
  })
})
