import { firstValueFrom } from 'rxjs'
import { defineMachine } from 'rxraft'
import { replicaInMemory } from 'rxraft/replica'
import type { ThreadOf } from 'rxraft/thread'
import { expect, it, onTestFinished } from 'vitest'
import { handleOf } from './inProcess.ts'

const rows = () => [1, 2].values()
const ZEROS = Array<number>(9).fill(0)

class Page {
  readonly rows = rows()
}

class Money {
  toJSON = () => 5
}

const RESULTS = {
  'an iterator': rows,
  'a late iterator': () => [...ZEROS, rows()],
  'an iterator in a class': () => new Page(),
  'a function beside other values': () => [rows, new Date(0), new Money(), new Map([[1, 2]])],
  'a symbol': () => Symbol('taken'),
  *'a generator that throws'() {
    yield 1
    throw new Error('lazy')
  },
}

interface Named {
  readonly name: keyof typeof RESULTS
}

const machine = defineMachine({
  initial: 0,
  commands: { get: (n, { name }: Named) => [n, RESULTS[name]()] },
  queries: { get: (_, { name }: Named) => RESULTS[name]() },
})

async function start() {
  const replica = await replicaInMemory({ machine, directory: '', log: false } as never)
  const node = handleOf(replica).node as unknown as ThreadOf<typeof machine>
  onTestFinished(() => node.stop())
  return node
}

const SENT: [Named['name'], unknown][] = [
  ['an iterator', [1, 2]],
  ['a late iterator', [...ZEROS, [1, 2]]],
  ['an iterator in a class', { rows: [1, 2] }],
  ['a function beside other values', [expect.any(Function), new Date(0), 5, new Map([[1, 2]])]],
]

it.each(SENT.slice(0, 2))('a handle reads %s as an array', async (name, expected) => {
  expect(await (await start()).read({ type: 'get', name })).toEqual(expected)
})

it.each(SENT)('the caller and the streams of a handle both get %s', async (name, expected) => {
  const node = await start()
  const commit = firstValueFrom(node.commits$)
  expect(await node.apply({ type: 'get', name })).toEqual(expected)
  expect(await commit).toHaveProperty('result', expected)
})

it.each(['a symbol', 'a generator that throws'] as const)(
  'on a handle, %s in a result fails only its caller',
  async (name) => {
    const node = await start()
    const commit = firstValueFrom(node.commits$)
    await expect(node.apply({ type: 'get', name })).rejects.toThrow('was applied, and its result')
    expect(await commit).toHaveProperty('result', expect.any(Error))
  },
)
