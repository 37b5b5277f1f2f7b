import assert from 'node:assert/strict'
import { BehaviorSubject } from 'rxjs'
import { TABLE } from '../../../../lib/protocol/support/tableMark.ts'
import { rowsOf, Table } from '../../../../lib/table/index.ts'
import { isSameRow } from '../../../../lib/table/sameRow.ts'
import { collect, countReads, eachOf, numbered, Server, type Cases } from './support.ts'
import type { Numbered } from './support.ts'

const FIELDS: Record<string, [unknown, unknown, boolean]> = {
  'an undefined field and none': [{ a: 1, b: undefined }, { a: 1 }, true],
  'other undefined fields': [[{ a: undefined }], [{ b: undefined }], true],
  'an undefined field and null': [{ a: undefined }, { a: null }, false],
  'an undefined field and another one': [{ a: undefined }, { b: 1 }, false],
  'a field with the name of a method': [{ toString: undefined }, {}, true],
  'such fields in inner tables': [Table.from([[1, { a: undefined }]]), Table.from([[1, {}]]), true],
  'a table and a Map': [numbered(1), new Map(numbered(1)), false],
}

const SIZE = 200

/** Gives a table the sum of another, as happens once among 4 billion. */
function withSumOf(model: object, table: Numbered): Numbered {
  const [{ dataSum }, own] = [model, table].map(
    (it) => (it as never)[TABLE] as { dataSum: number },
  ) as [{ dataSum: number }, object]
  return Object.defineProperty(table, TABLE, { value: { ...own, dataSum } })
}

const changed = (table: Numbered) => table.with(7, { n: -1 })

/** Makes two tables of one, and says whether they are equal and how many rows may be read. */
const PAIRS: Record<string, (base: Numbered) => [Numbered, Numbered, boolean, number]> = {
  'a new row': (base) => [base, base.with(SIZE, { n: 0 }), false, 0],
  'a changed row': (base) => [base, changed(base), false, 0],
  'a changed row of a copy': (base) => [base, changed(numbered(SIZE)), false, 0],
  'a row that is written again': (base) => [base, base.with(7, { n: 7 }), true, 2],
  'the same change twice': (base) => [changed(base), changed(base), true, 4],
  'a copy': (base) => [base, numbered(SIZE), true, 2 * SIZE],
  'a change with the same sum': (base) => [base, withSumOf(base, changed(base)), false, 2],
  'a changed copy with the same sum': (base) => [
    base,
    withSumOf(base, changed(numbered(SIZE))),
    false,
    2 * SIZE,
  ],
}

export const comparisonCases: Cases = {
  ...eachOf(FIELDS, 'rows compare %s', ([a, b, isSame]) =>
    assert.deepEqual([isSameRow(a, b), isSameRow(b, a)], [isSame, isSame]),
  ),

  ...eachOf(PAIRS, 'inner tables compare %s', (make) => {
    for (const isReversed of [false, true]) {
      const [a, b, isSame, most] = make(numbered(SIZE))
      const reads = countReads(a, b)
      assert.equal(isReversed ? isSameRow({ b }, { b: a }) : isSameRow({ a }, { a: b }), isSame)
      assert.ok(reads.count <= most, `${reads.count} rows were read`)
    }
  }),

  'a copy of an inner table is read once, for all subscribers and later commands'() {
    const rooms$ = new BehaviorSubject(Table.from([['lobby', { messages: numbered(SIZE) }]]))
    const rows = rowsOf(rooms$)
    const seen = [0, 1, 2].map(() => collect(rows.row('lobby')))
    const messages = numbered(SIZE)
    const again = messages.with(7, { n: 7 })
    const reads = countReads(messages, again)
    rooms$.next(Table.from([['lobby', { messages }]]))
    rooms$.next(rooms$.value.with('lobby', { messages: again }))
    assert.deepEqual([reads.count, seen.map(({ length }) => length)], [SIZE + 2, [1, 1, 1]])
  },

  'a live query of a table reads only the rows that were written'() {
    const counts: { count: number }[] = []
    const server = new Server({
      initial: numbered(SIZE),
      apply: (table: Numbered, [key, n]: [number, number]) => [table.with(key, { n }), 'ok'],
      query: (table: Numbered) => (counts.push(countReads(table)), { table }),
    })
    const seen = collect(server.node.liveQuery(null)) as { table: Numbered }[]
    for (const write of [
      [1, -1],
      [2, 2],
      [3, -3],
    ])
      server.last(server.node.propose(write))
    const reads = counts.reduce((sum, { count }) => sum + count, 0)
    assert.ok(reads < SIZE / 4, `${reads} rows were read`)
    const shown = seen.map(({ table }) => [table.get(1)!.n, table.get(3)!.n].join())
    assert.deepEqual(shown, ['1,3', '-1,3', '-1,-3'])
  },
}
