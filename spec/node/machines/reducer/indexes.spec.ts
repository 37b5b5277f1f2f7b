import { msgpack } from 'rxraft'
import { Table } from 'rxraft/table'
import { describe, expect, it } from 'vitest'
import { message } from '../../../../lib/codec.ts'
import { encodePiece, PieceDecoder } from '../../../../lib/codec/statePieces.ts'
import { TABLE } from '../../../../lib/protocol/support/tableMark.ts'
import { ROWS_PER_STEP } from '../../../../lib/table/indexes.ts'
import type { TableInternals } from '../../../../lib/table/table.ts'
import { alignIndexes, declaredIndexes } from '../../../../node/machines/reducer/indexes.ts'

type Row = Record<string, string | number>
type Seats = Table<number, Row>
type Indexes = readonly (string | readonly [string, string])[]

const empty = (...indexes: Indexes) => Table.empty<number, Row>({ indexes })
const seats = (...indexes: Indexes) =>
  empty(...indexes)
    .with(1, { owner: 'bob', price: 5 })
    .with(2, { owner: 'ada', price: 7 })
const keysOf = (entries: Iterable<[number, Row]>) => [...entries].map(([key]) => key)

function restored<S>(state: S): S {
  const decoder = new PieceDecoder()
  const pieces = Array.from(encodePiece(state), (bytes) => bytes.slice())
  return pieces.flatMap((bytes) => decoder.decode(bytes))[0] as S
}

/** Takes the initial states of the present code and of the snapshot's. */
function align<S>(state: S, now: unknown, before?: unknown): { state: S; pauses: number } {
  const earlier = before === undefined ? undefined : declaredIndexes(before)
  const steps = alignIndexes(state, declaredIndexes(now), earlier)
  for (let pauses = 0; ; pauses++) {
    const step = steps.next()
    if (step.done) return { state: step.value as S, pauses }
  }
}

describe('declaredIndexes', () => {
  it('names the tables in objects, arrays and maps, in the same way in every release', () => {
    const shared = { t: empty() }
    const map = new Map<unknown, unknown>([
      [1, empty('a')],
      ['1', empty(['a', 'b'])],
      [{}, empty()],
    ])
    const declared = declaredIndexes({ list: [0, shared], shared, map, set: new Set([empty()]) })
    expect(declared).toEqual({
      '["list",1,"t"]': [],
      '["shared","t"]': [],
      '["map",1]': ['a'],
      '["map","1"]': ['["a","b"]'],
    })
    expect(msgpack().decode(msgpack().encode(declared))).toEqual(declared)
    expect([declaredIndexes(empty('a')), declaredIndexes(null)]).toEqual([{ '[]': ['a'] }, {}])
  })

  it('ends at a cycle, a getter, a large container and its limit', () => {
    let wide: unknown = 0
    for (let i = 0; i < 30; i++) wide = [wide, wide, wide]
    const state = {
      self: {},
      t: empty(),
      large: Array<unknown>(2000).fill(empty()),
      wide,
      get lazy(): never {
        throw new Error('was read')
      },
    }
    state.self = state
    expect(declaredIndexes(state)).toEqual({ '["t"]': [] })
  })
})

describe('alignIndexes', () => {
  it('adds and drops what the code has added and dropped', () => {
    const { state } = align(
      restored(seats('price')),
      empty('owner', ['price', 'owner']),
      empty('price'),
    )
    expect(state).toEqual(seats('owner', ['price', 'owner']))
    expect(keysOf(state.with(3, { owner: 'abe' }).rangeBy('owner'))).toEqual([3, 2, 1])
    expect(keysOf(state.by(['price', 'owner'], [7, 'ada']))).toEqual([2])
    expect(() => state.by('price', 5)).toThrow('no index "price"')
  })

  it('only adds to a snapshot that declares nothing', () => {
    expect(align(restored(seats('price')), empty('owner')).state.indexes).toEqual([
      'owner',
      'price',
    ])
  })

  it('keeps the indexes that a handler has chosen', () => {
    const { state } = align(restored(seats('price')), empty('owner'), empty('owner'))
    expect(state.indexes).toEqual(['price'])
  })

  it('reads no row if nothing has changed', () => {
    const table = restored(seats('owner'))
    const { state, pauses } = align(table, empty('owner'), empty('owner'))
    expect(pauses).toBe(0)
    expect(keysOf(state.rangeBy('owner'))).toEqual([2, 1])
  })

  it('reads a bounded number of rows in each step', () => {
    const size = 3 * ROWS_PER_STEP
    const table = restored(Table.from(Array.from({ length: size }, (_, i) => [i, { n: -i }])))
    const { tree } = (table as unknown as { [TABLE]: TableInternals })[TABLE]
    const [entries, counts] = [[...tree.entries()], [0]]
    tree.entries = function* () {
      for (const entry of entries) {
        counts[0]!++
        yield entry
      }
    }
    const steps = alignIndexes(table, declaredIndexes(empty('n', 'm')), undefined)
    while (!steps.next().done) counts.unshift(0)
    expect(counts.reduce((sum, count) => sum + count)).toBe(2 * size)
    expect(Math.max(...counts)).toBeLessThanOrEqual(ROWS_PER_STEP)
  })

  it('changes containers in place, and copies frozen ones', () => {
    const shape = (t: Seats) => ({
      frozen: Object.freeze({ n: 1, list: Object.freeze([0, Object.freeze(new Map([['t', t]]))]) }),
      map: new Map([[1, [t]]]),
    })
    const old = shape(restored(seats()))
    const { frozen } = old
    const { state } = align(old, shape(empty('owner')))
    expect(state).toBe(old)
    expect(state).toStrictEqual(shape(seats('owner')))
    expect(frozen).toStrictEqual(shape(seats()).frozen)
    expect([state.frozen, state.frozen.list].every(Object.isFrozen)).toBe(true)
  })

  it('treats each path of a shared table by itself, and passes over paths without one', () => {
    const table = seats()
    const initial = { a: empty('owner'), b: empty('price'), gone: { t: empty() }, other: empty() }
    const { state } = align(restored({ a: table, b: table, other: null }), initial)
    expect(state).toEqual({ a: seats('owner'), b: seats('price'), other: null })
  })

  it('names the index, the path and the remedy for a row whose field is no key', () => {
    const state = restored({ halls: [seats().with(3, { owner: NaN })] })
    expect(() => align(state, { halls: [empty('owner')] })).toThrow(
      /^the table at state.halls\[0] cannot get the index "owner", because the indexed field "owner" of a row is NaN.*correct such rows/,
    )
  })
})

describe('an index that a table lacks', () => {
  const inRow = () => {
    const halls = restored(Table.from([['hall', { seats: seats() }]]))
    return align(halls, empty(), empty()).state.get('hall')!.seats
  }

  it('is built at its first use in a restored table that is declared nowhere', () => {
    const table = inRow()
    expect(keysOf(table.without(1).rangeBy('owner'))).toEqual([2])
    expect(keysOf(table.rangeBy('owner'))).toEqual([2, 1])
    expect(keysOf(table.with(3, { owner: 'abe' }).without(2).rangeBy('owner'))).toEqual([3, 1])
    expect(keysOf(table.rangeBy('owner'))).toEqual([2, 1])
    expect(keysOf(table.by(['owner', 'price'], ['bob', 5]))).toEqual([1])
    expect(() => table.rangeBy('a.b')).toThrow('no index "a.b"')
  })

  it('changes nothing else then, because one server alone may have read it', () => {
    const table = inRow()
    table.rangeBy('owner')
    const next = table.with(3, { owner: NaN })
    expect(next).toEqual(inRow().with(3, { owner: NaN }))
    expect(() => next.rangeBy('owner')).toThrow('the indexed field "owner" of a row is NaN')
    expect(keysOf(next.without(3).rangeBy('owner'))).toEqual([2, 1])
  })

  it.each([
    ['at a declared path', () => align(restored(seats()), empty(), empty()).state],
    ['that the code has made', () => seats()],
    ['of a result', () => message('answer').decode(message('answer').encode(seats())) as Seats],
  ])('is an error in a table %s', (_, make) => {
    expect(() => make().without(1).by('owner', 'ada')).toThrow(
      'the table has no index "owner": it has none. Add it to `indexes`',
    )
  })
})
