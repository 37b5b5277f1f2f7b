// An object of a class crosses as its `toJSON`.
import { deepStrictEqual } from 'node:assert'
import { defineMachine, type NodeOf } from 'rxraft'
import { replicaInMemory } from 'rxraft/replica'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { message } from '../../../lib/codec.ts'
import { handleOf } from './inProcess.ts'

class Shown {
  readonly tenant = 'bob'
  readonly #json: unknown

  constructor(json: unknown) {
    this.#json = json
  }

  toJSON(): unknown {
    return this.#json
  }
}

class User {
  readonly key = 1
  readonly role = 'admin'
  readonly password = 'secret'

  toJSON(): object {
    return { id: this.key, role: 'staff' }
  }
}

const twice = (it: object) => [it, it]

/** A value, and what arrives of it. */
const SAMPLES: Record<string, readonly [make: () => unknown, json: unknown]> = {
  'a text': [() => new Shown('abc'), 'abc'],
  'a number': [() => new Shown(0), 0],
  null: [() => new Shown(null), null],
  'an array': [() => new Shown([new Shown(1)]), [1]],
  'another toJSON': [() => new Shown(new Shown('abc')), 'abc'],
  'a URL': [() => new URL('https://example.com/a'), 'https://example.com/a'],
  'a key of a Map': [() => new Map([[new Shown('abc'), 1]]), new Map([['abc', 1]])],
  'two places': [() => twice(new Shown('abc')), ['abc', 'abc']],
  'a Date, which stays one': [() => new Date(0), new Date(0)],
}

const make = ({ name }: { name: string }) => (name === 'user' ? new User() : SAMPLES[name]![0]())

const machine = defineMachine({
  initial: 0,
  commands: { make: (n, named: { name: string }) => [n, make(named)] },
  queries: {
    make: (_, named: { name: string }) => make(named),
    look: (_, { value }: { value: unknown }) => [typeof value, value],
  },
})

let handle: NodeOf<typeof machine>
beforeAll(async () => {
  const replica = await replicaInMemory({ machine, directory: '', log: false } as never)
  handle = handleOf(replica, { machine }).node as unknown as typeof handle
})
afterAll(() => handle.stop())

it.each(Object.keys(SAMPLES))('a query has the JSON for %s', async (name) => {
  const json = SAMPLES[name]![1]
  expect(await handle.read({ type: 'look', value: make({ name }) })).toEqual([typeof json, json])
})

describe.each(['read', 'apply'] as const)('a result of %s', (way) => {
  const get = (name: string): Promise<unknown> =>
    way === 'read' ? handle.read({ type: 'make', name }) : handle.apply({ type: 'make', name })

  it.each(Object.keys(SAMPLES))('has the JSON for %s', async (name) => {
    expect(await get(name)).toStrictEqual(SAMPLES[name]![1])
  })

  it('lists only the fields of its JSON, and gives the others by their name', async () => {
    const user = (await get('user')) as User
    const json = { id: 1, role: 'staff' }
    deepStrictEqual(user, json)
    expect([{ ...user }, message('').decode(message('').encode(user))]).toEqual([json, json])
    expect(user.password).toBe('secret')
  })

  it('has a JSON that follows its changes', async () => {
    const user = Object.assign((await get('user')) as object, { id: 2 })
    expect(JSON.stringify(user)).toBe('{"id":2,"role":"staff"}')
  })
})
