import { pageOf, Table, type Key, type Page } from 'rxraft/table'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { cursorOf } from '../../../lib/table/cursors.ts'

interface Order {
  readonly user?: string | null
  readonly at: number
  readonly tags?: readonly string[]
  readonly isPaid?: boolean
}

const orders = Table.from<string, Order>(
  [
    ['a1', { user: 'ada', at: 3, tags: ['x', 'y'] }],
    ['a2', { user: 'ada', at: 1, tags: ['x'] }],
    ['b1', { user: 'bob', at: 1, tags: [] }],
    ['b2', { user: 'ada', at: 3, tags: ['x'] }],
    ['c1', { user: null, at: 1 }],
  ],
  { indexes: ['user', 'at', ['user', 'at'], ['tags', 'user']] },
)
const BOTH = ['user', 'at'] as const

const keysOf = <K>(entries: Iterable<readonly [K, unknown]>) => [...entries].map(([key]) => key)

function pagesOf<K, V>(read: (after: string | null) => IterableIterator<[K, V]>): K[][] {
  const pages: K[][] = []
  let after: string | null = null
  do {
    const { rows, cursor }: Page<K, V> = pageOf(read(after))
    pages.push(keysOf(rows))
    after = cursor
    expect(cursor ?? 'end').toMatch(/^[\w-]+$/)
  } while (after !== null && pages.length < 100)
  return pages
}

describe('a cursor', () => {
  it('reaches all rows that have equal values', () => {
    const rows = Array.from({ length: 300 }, (_, i) => [i, { at: i % 2 }] as const)
    const table = Table.from(rows, { indexes: ['at'] })
    const pages = pagesOf((after) => table.rangeBy('at', { limit: 100, after }))
    expect(pages.map(({ length }) => length)).toEqual([100, 100, 100])
    expect(new Set(pages.flat()).size).toBe(300)
  })

  it('works in reverse, and with bounds', () => {
    const options = { limit: 2, reverse: true }
    expect(pagesOf((after) => orders.range({ ...options, lt: 'c', gt: 'a1', after }))).toEqual([
      ['b2', 'b1'],
      ['a2'],
    ])
    expect(pagesOf((after) => orders.by('user', 'ada', { ...options, after }))).toEqual([
      ['b2', 'a2'],
      ['a1'],
    ])
    expect(
      pagesOf((after) => orders.rangeBy(BOTH, { ...options, prefix: ['ada'], after })),
    ).toEqual([['b2', 'a1'], ['a2']])
  })

  it('keeps every kind of key', () => {
    const keys: Key[] = [
      -Infinity,
      0.1,
      1e21,
      Infinity,
      '',
      '"[',
      'Infinity',
      'ä?>~',
      '\ud800',
      '😀',
      [],
      [-Infinity, 'a'],
      [1],
      ['z'],
    ]
    const table = Table.from(
      keys.map((key) => [key, { key }] as const),
      { indexes: ['key', ['key', 'key']] },
    )
    expect(pagesOf((after) => table.range({ limit: 1, after })).flat()).toEqual(keys)
    expect(pagesOf((after) => table.rangeBy('key', { limit: 1, after })).flat()).toEqual(keys)
    expect(pagesOf((after) => table.rangeBy(['key', 'key'], { limit: 1, after })).flat()).toEqual(
      keys,
    )
  })

  it('survives the removal of its row', () => {
    const { cursor: after } = pageOf(orders.rangeBy('at', { limit: 2 }))
    expect(keysOf(orders.without('b1').rangeBy('at', { after }))).toEqual(['c1', 'a1', 'b2'])
  })

  it('never widens a range', () => {
    const { cursor: after } = pageOf(orders.range({ limit: 1 }))
    expect(keysOf(orders.range({ gt: 'b1', after }))).toEqual(['b2', 'c1'])
    expect(keysOf(orders.range({ gte: 'a1', lt: 'b', after }))).toEqual(['a2'])
  })

  it('is null after the last page, and may be left out for the first', () => {
    const page = pageOf(orders.by('user', 'bob', { limit: 1, after: undefined }))
    expect(page).toStrictEqual({ rows: [['b1', orders.get('b1')]], cursor: null })
    expect(pageOf(orders.range({ gt: 'z' }))).toStrictEqual({ rows: [], cursor: null })
    expectTypeOf(page).toEqualTypeOf<Page<string, Order>>()
  })

  it('is the same in every release', () => {
    expect(pageOf(orders.rangeBy(BOTH, { limit: 1, reverse: true })).cursor).toMatchInlineSnapshot(
      `"ZXF2N3l6WyJyYW5nZUJ5IiwiW1widXNlclwiLFwiYXRcIl0iLDEsW1siYm9iIiwxXSwiYjEiXV0"`,
    )
  })
})

it('`by` takes a range of keys', () => {
  expect(keysOf(orders.by('user', 'ada', { prefix: 'a' }))).toEqual(['a1', 'a2'])
  expect(keysOf(orders.by('user', 'ada', { gt: 'a1', lte: 'b2' }))).toEqual(['a2', 'b2'])
  expect(keysOf(orders.by('user', 'ada', { gte: 'a1', lt: 'b2' }))).toEqual(['a1', 'a2'])
})

describe('a compound index', () => {
  it('orders by each field in turn, and leaves out rows that lack one', () => {
    expect(keysOf(orders.rangeBy(['user', 'at']))).toEqual(['a2', 'a1', 'b2', 'b1'])
    expect(keysOf(orders.by(['user', 'at'], ['ada', 3]))).toEqual(['a1', 'b2'])
    expect(keysOf(orders.with('a1', { at: 3 }).by(BOTH, ['ada', 3]))).toEqual(['b2'])
  })

  it('compares only the fields that a bound has', () => {
    expect(keysOf(orders.rangeBy(BOTH, { lte: ['ada'] }))).toEqual(['a2', 'a1', 'b2'])
    expect(keysOf(orders.rangeBy(BOTH, { gt: ['ada'] }))).toEqual(['b1'])
    expect(keysOf(orders.rangeBy(BOTH, { gt: ['ada', 1], lt: ['bob'] }))).toEqual(['a1', 'b2'])
  })

  it('keeps a list apart from the next field', () => {
    expect(keysOf(orders.rangeBy(['tags', 'user']))).toEqual(['b1', 'a2', 'b2', 'a1'])
    expect(keysOf(orders.rangeBy(['tags', 'user'], { prefix: [['x']] }))).toEqual(['a2', 'b2'])
  })

  it('has a name that `indexes` takes again', () => {
    expect(orders.indexes).toEqual(['["tags","user"]', '["user","at"]', 'at', 'user'])
    const copy = Table.from(orders, { indexes: orders.indexes as never })
    expect(keysOf(copy.by(BOTH, ['bob', 1]))).toEqual(['b1'])
  })

  it.each(['user,at', 'user+at', '["user"]', '["user', '["user", "at"]'])(
    'leaves the field %s alone',
    (field) => {
      const table = Table.empty<number, Record<string, number>>({ indexes: [field] })
      expect(keysOf(table.with(1, { [field]: 2 }).by(field, 2))).toEqual([1])
    },
  )

  it('has the types of its fields', () => {
    // @ts-expect-error The second value is a number.
    orders.by(['user', 'at'], ['ada', '3'])
    // @ts-expect-error The first value is a string.
    orders.rangeBy(['user', 'at'], { prefix: [3] })
    // @ts-expect-error A boolean is no key.
    Table.empty<string, Order>({ indexes: [['user', 'isPaid']] })
  })
})

describe('a mistake', () => {
  const ofKeys = pageOf(orders.range({ limit: 1 })).cursor!
  const ofUsers = pageOf(orders.rangeBy('user', { limit: 1 })).cursor!
  const ofAda = pageOf(orders.by('user', 'ada', { limit: 1 })).cursor!
  const ofPrefix = pageOf(orders.rangeBy(BOTH, { prefix: ['ada'], limit: 1 })).cursor!
  const noPair = cursorOf({ method: 'by', index: 'user', reverse: false }, 1)

  it.each<[() => unknown, string]>([
    [() => orders.range({ after: 'a1' }), '`after` of a range is no cursor, or a damaged one'],
    [() => orders.range({ after: '' }), 'is no cursor'],
    [() => orders.range({ after: ofKeys.slice(0, -2) }), 'is no cursor'],
    [() => orders.range({ after: ofKeys.slice(4) }), 'is no cursor'],
    [() => orders.by('user', 'ada', { after: noPair }), 'is no cursor'],
    [() => orders.range({ after: 2 as never }), 'is a number: expected the `cursor` of'],
    [() => orders.range({ after: ofUsers }), 'a cursor of rangeBy("user"), not of range()'],
    [() => orders.rangeBy('at', { after: ofKeys }), 'a cursor of range(), not of rangeBy("at")'],
    [() => orders.rangeBy(BOTH, { after: ofUsers }), 'not of rangeBy(["user","at"])'],
    [() => orders.range({ after: ofKeys, reverse: true }), 'not of range() with `reverse`'],
    [() => orders.by('user', 'bob', { after: ofAda }), 'a cursor of another value'],
    [() => orders.by('user', 'ada', { after: ofAda, prefix: 'b' }), 'of another `prefix`'],
    [() => orders.range({ after: ofKeys, prefix: 'b' }), 'of another `prefix`'],
    [() => orders.rangeBy(BOTH, { after: ofPrefix, prefix: ['bob'] }), 'of another `prefix`'],
    [() => pageOf(orders.entries()), 'expected what range, by or rangeBy returns'],
    [() => pageOf(orders.range({ limit: 0 })), '`limit` of a page is 0'],
    [() => orders.by(BOTH, ['ada'] as never), 'is a list of 1: expected a list of 2 values'],
    [
      () => orders.rangeBy(BOTH, { prefix: 'ada' as never }),
      'is a text: expected a list of at most 2',
    ],
    [() => orders.rangeBy(BOTH, { lt: ['ada', NaN] }), 'an item of `lt` of a range is NaN'],
    [() => orders.rangeBy(['at', 'user']), 'the table has no index ["at","user"]'],
    [() => Table.empty({ indexes: [['user']] as never }), 'expected 2 to 8 fields'],
    [() => Table.empty({ indexes: [['user', 'a.b']] as never }), 'a list with the path "a.b"'],
  ])('gets a clear error: %s', (call, text) => {
    expect(call).toThrow(TypeError)
    expect(call).toThrow(text)
  })
})
