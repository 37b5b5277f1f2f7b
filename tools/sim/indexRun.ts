// A seeded history of one table, with pages, snapshots and edits of its indexes. It shows the mutants of indexes.
import { deepStrictEqual, ok, throws } from 'node:assert'
import { encodePiece, PieceDecoder } from '../../lib/codec/statePieces.ts'
import { fnv1a } from '../../lib/protocol/support/fnv1a.ts'
import { pageOf, Table, type KeyRange, type Page } from '../../lib/table/index.ts'
import { alignIndexes, declaredIndexes } from '../../node/machines/reducer/indexes.ts'

interface Row {
  readonly user: string
  readonly at: number
}
type Rows = Table<number, Row>
type Options = Pick<KeyRange<number>, 'after' | 'limit' | 'reverse'>
type Read = (table: Rows, options: Options) => IterableIterator<[number, Row]>
type Random = (below: number) => number

const BOTH = ['user', 'at'] as const
const SIZE = 1500

const reads: readonly Read[] = [
  (table, options) => table.range(options),
  (table, options) => table.rangeBy('user', options),
  (table, options) => table.by('user', 'u1', options),
  (table, options) => table.rangeBy(BOTH, { ...options, prefix: ['u1'] }),
]

/** Throws at the first broken rule. */
export function runIndexes(seed: number): void {
  let count = 0
  const random: Random = (below) => (fnv1a(`${count++} ${seed}`) >>> 8) % below
  const keys = [...Array(SIZE).keys(), Infinity]
  const rows = keys.map((key) => [key, { user: `u${random(3)}`, at: random(9) }] as const)
  const table = Table.from<number, Row>(rows, { indexes: ['user', BOTH] })
  for (const read of reads) checkPages(table, read, random)
  checkBounds(table)
  checkWrongCursors(table)
  checkEdits(table)
  checkUndeclared(table)
}

function checkPages(first: Rows, read: Read, random: Random): void {
  for (const reverse of [false, true]) {
    let [table, after, limit]: [Rows, string | null, number] = [first, null, 1]
    const seen: [number, Row][] = []
    do {
      const { rows, cursor }: Page<number, Row> = pageOf(read(table, { reverse, limit, after }))
      ok(rows.length > 0 && seen.push(...rows) <= first.size, 'a page is empty, or repeats rows')
      if (seen.length > 1 && random(2) === 0) table = table.without(rows.at(-1)![0])
      after = cursor
      limit = 1 + random(100)
    } while (after !== null)
    deepStrictEqual(seen, [...read(first, { reverse })], 'the pages differ from their range')
  }
}

function checkBounds(table: Rows): void {
  const same = (found: Iterable<unknown>, test: (key: number, row: Row) => boolean) =>
    ok(
      [...found].length === [...table].filter((entry) => test(...entry)).length,
      'a range has wrong rows',
    )
  const { cursor: after } = pageOf(table.range({ limit: 1 }))
  same(table.range({ gt: 100, after }), (key) => key > 100)
  same(table.by('user', 'u1', { gt: 100 }), (key, { user }) => key > 100 && user === 'u1')
  same(table.rangeBy(BOTH, { lte: ['u1'] }), (_, { user }) => user <= 'u1')
}

function checkWrongCursors(table: Rows): void {
  const [ofKeys, , ofValue, ofPrefix] = reads.map(
    (read) => pageOf(read(table, { limit: 1 })).cursor!,
  )
  throws(() => table.range({ after: ofKeys!.slice(4) }), /damaged/)
  throws(() => table.range({ after: ofKeys, reverse: true }), /reverse/)
  throws(() => table.by('user', 'u2', { after: ofValue }), /another value/)
  throws(() => table.rangeBy(BOTH, { prefix: ['u2'], after: ofPrefix }), /another `prefix`/)
}

function checkEdits(table: Rows): void {
  const old = Table.from(table, { indexes: ['at'] })
  const [edited, pauses] = restart(old, table, old)
  deepStrictEqual(edited.indexes, table.indexes, 'the indexes differ from those of the code')
  for (const read of reads) deepStrictEqual([...read(edited, {})], [...read(table, {})])
  ok(pauses > table.indexes.length, 'an index is built in one step')
  deepStrictEqual(restart(old, table, table)[0].indexes, ['at'], 'a handler loses its choice')
  const [same, none] = restart(table, table, table)
  ok(none === 0, 'an unchanged index is built again')
  throws(() => same.by('at', 1), /no index/)
}

function checkUndeclared(table: Rows): void {
  const [open] = restart(Table.from(table), null, null)
  const same = (one: Rows, other: Rows) =>
    deepStrictEqual([...one.rangeBy('user')], [...other.rangeBy('user')], 'a late index is wrong')
  same(open, table)
  same(open.without(1), table.without(1))
  open.with(1, { user: NaN as never, at: 1 })
}

/** Restores a snapshot. `now` and `before` are the initial states of the present code and of the snapshot's. */
function restart(table: Rows, now: unknown, before: unknown): readonly [Rows, number] {
  const decoder = new PieceDecoder()
  const pieces = Array.from(encodePiece(table), (bytes) => bytes.slice())
  const [state] = pieces.flatMap((bytes) => decoder.decode(bytes))
  const steps = alignIndexes(state, declaredIndexes(now), declaredIndexes(before))
  for (let pauses = 0; ; pauses++) {
    const step = steps.next()
    if (step.done) return [step.value as Rows, pauses]
  }
}
