import { combine } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { expect, it } from 'vitest'
import { census, type Census } from '../../../node/memory/census.ts'

const many = <T>(length: number, make: (id: number) => T) =>
  Array.from({ length }, (_, id) => make(id))
const pairs = many(10_000, (id) => [id, { id }] as const)
const plain = { initial: 0, apply: (state: number) => [state, 0] as const }
const whole = combine({ app: plain, ...coordination })

function taken(machine: object, state: unknown, size = 1e9): Census {
  const steps = census(machine, state, size, true)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function ring(length: number) {
  const nodes = many(length, () => ({ all: [] as object[] }))
  const state = { nodes }
  for (const node of nodes) node.all.push(state)
  return state
}

const uneven = many(3000, (id) => [id, many(id === 0 ? 7000 : 0, (at) => ({ at }))] as const)

it.each([
  ['a Map', plain, new Map(pairs), 1],
  ['a Set', plain, new Set(pairs.map(([, row]) => row)), 1],
  ['an object', plain, Object.fromEntries(pairs), 1],
  ['an array of rows with lists', plain, pairs.map(([id]) => ({ id, tags: [] })), 2],
  ['a Map whose first entry is large', plain, new Map(uneven), 1],
  ['a Map whose last entry is large', plain, new Map(uneven.toReversed()), 1],
  ['rows that share a list', plain, pairs.map(([id]) => ({ id, all: uneven[0]![1] })), 1.7],
  ['rows that contain their state', plain, ring(20_000), 4],
  ['a table', plain, { rows: Table.from(pairs) }, 0],
  ['a Map with its own pieces', { ...plain, snapshot: () => [] }, new Map(pairs), 0],
  ['a Map in a part', whole, { app: { rows: new Map(pairs) } }, 1],
  ['a state that is dropped', whole, undefined, 0],
])('the snapshot of %s needs room for its objects outside tables', (_, machine, state, each) => {
  expect(taken(machine, state).objects / 10_000).toBeCloseTo(each, 1)
})

const texts = many(1000, (id) => [id, 'x'.repeat(id === 500 ? 1e6 : 1000)] as const)

it.each([
  ['a table', { rows: Table.from(texts) }],
  ['a Map', new Map(texts)],
  ['an array', texts.map(([, text]) => text)],
  ['a buffer', { bytes: new Uint8Array(2e6) }],
])('%s counts whole, however its entries differ', (_, state) => {
  expect(taken(plain, state).bytes! / 1e6).toBeCloseTo(2, 1)
})

it('a count ends once it shows that the state takes much of the memory', () => {
  const { bytes } = taken(plain, Table.from(texts), 400_000)
  expect(bytes! / 1e5).toBeCloseTo(1, 1)
})

const hooked = { ...plain, snapshot: () => [], restore: () => 0 }

it.each([
  ['a machine with `snapshot`', hooked, {}, true],
  ['a part with `snapshot`', combine({ app: hooked }), { app: {} }, true],
  ['a plain part beside coordination', whole, whole.initial, false],
])("the state of %s counts as the cluster's only if it can hide data", (_, machine, state, is) => {
  expect(taken(machine, state).bytes! >= 1e9 / 4).toBe(is)
})

it('a count runs no getter', () => {
  const state = {
    text: 'x'.repeat(1000),
    get broken(): never {
      throw new Error('ran')
    },
  }
  expect(taken(plain, state).bytes).toBeGreaterThan(1000)
})
