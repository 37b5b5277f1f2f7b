import { describe, expect, it, vi } from 'vitest'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { fix, fixWithKey, QUERY } from '../../../lib/codec/request.ts'
import { raft } from '../../support/standIn.ts'
import { KEPT_PLACES } from '../../support/hidingPlaces.ts'
import { collect } from './support.ts'
import { memory } from 'rxraft/storage/memory'

// Two callers share a run only if their queries are equal in everything that a handler can see.

/** A node that answers each query with what `read` finds in it, and the number of commands. */
function serve(read: (query: never) => unknown) {
  const clock = new VirtualClock()
  const query = vi.fn((count: number, asked: unknown) => `${String(read(asked as never))} ${count}`)
  const machine = { initial: 0, apply: (count: number) => [count + 1, 0] as const, query }
  const node = raft({
    id: 'a',
    machine,
    scheduler: clock,
    turnScheduler: clock,
    strict: false,
    storage: memory(),
  })
  node.connect()
  const pass = () => clock.runUntil(clock.now() + 2_000)
  const write = () => (node.submit(0, { applied() {}, failed() {} }), pass())
  pass()
  return { node, query, write, pass }
}

describe.each(KEPT_PLACES)('with its user in %s', (_, { hide, find }) => {
  it('each live query gets the results of its own user', () => {
    const { node, write } = serve(find)
    const seen = ['ann', 'bob'].map((user) => collect(node.liveQuery(hide(user))))
    write()
    expect(seen).toEqual([
      ['ann 0', 'ann 1'],
      ['bob 0', 'bob 1'],
    ])
  })

  it('a live query and a read keep their user when the caller reuses the query', () => {
    const { node, write } = serve(({ by }) => find(by))
    const query = { by: {} }
    const seen = ['ann', 'bob', 'cy'].map((user) => {
      query.by = hide(user)
      return [collect(node.liveQuery(query)), collect(node.query(query))]
    })
    write()
    expect(seen.slice(0, 2)).toEqual([
      [['ann 0', 'ann 1'], [expect.stringMatching(/^ann/)]],
      [['bob 0', 'bob 1'], [expect.stringMatching(/^bob/)]],
    ])
  })
})

/** Each differs from all others. */
const data = (): unknown[] => [
  ...[undefined, null, NaN, 0, -0, 1, 1n, '1', '1n', 'null', true, 'true', '', '\ud800', '\ud801'],
  ...[[], [1], [[1]], [undefined], new Array(1), ['a', 'b'], ['a" "b'], [[], []], [[[]]]],
  ...[{}, { 0: 1 }, { a: undefined }, { a: 1, b: 2 }, { b: 2, a: 1 }],
  ...[new Date(0), new Date(1), new Date(NaN), new Date(0).toJSON(), { toJSON: 1 }],
  ...[
    Uint8Array.of(1),
    Uint8Array.of(2),
    Buffer.of(1),
    [{}, {}],
    new Map([[1, 2]]),
    new Set([1]),
    /a/,
    new Uint8Array(9_000),
  ],
  ...[{ a: 1 }, JSON.parse('{"__proto__":1}') as object],
  ['part', { type: 'notes', user: { id: 7, roles: ['admin'] } }],
]

it('a key is the same only for equal data', () => {
  const keysOf = () => data().map((query) => fixWithKey(query, QUERY).key)
  expect(new Set(keysOf()).size).toBe(data().length)
  expect(keysOf()).toEqual(keysOf())
})

it('the short cut for small queries gives what their bytes give', () => {
  for (const query of data())
    expect(fix(query, QUERY)).toStrictEqual(fixWithKey(query, QUERY).value)
})

it('a thousand equal queries share one run', () => {
  const { node, query, write, pass } = serve(({ user }: { user: { id: string } }) => user.id)
  const frozen = Object.freeze(['admin'])
  const ask = () => node.liveQuery({ user: { id: 'ann', roles: frozen }, since: new Date(0) })
  const seen = Array.from({ length: 1_000 }, () => collect(ask()))
  pass()
  query.mockClear()
  write()
  expect(query).toHaveBeenCalledTimes(1)
  expect(seen).toEqual(seen.map(() => ['ann 0', 'ann 1']))
})

it('a getter of a live query counts with its value at the call', () => {
  const { node, write } = serve(({ since }) => since)
  let now = 1
  const seen = collect(
    node.liveQuery({
      get since() {
        return now
      },
    }),
  )
  now = 2
  write()
  expect(seen).toEqual(['1 0', '1 1'])
})
