// Series of tables as commands return them, for the cases and specs of stored results.
import { Table } from '../../../../lib/table/index.ts'

export const ROWS = 2000

interface Row {
  readonly n: number
  readonly text?: string
}

type Rows = Table<number, Row>

const rowsOf = (text: string, indexes: readonly 'n'[] = []): Rows =>
  Table.from<number, Row>(
    Array.from({ length: ROWS }, (_, n) => [n, { n, text: `${text} ${n}` }]),
    { indexes },
  )

const added = (rows: Rows, n: number): Rows => rows.with(ROWS + n, { n })

/** Command `n` changes the state, and returns it. */
export interface Series<S = unknown> {
  initial(): S
  next(state: S, n: number): S
}

const series = <S>(initial: () => S, next: (state: S, n: number) => S): Series => ({
  initial,
  next,
})

export const SERIES: Readonly<Record<string, Series>> = {
  'added rows': series(() => rowsOf('a'), added),
  'deleted rows': series(
    () => rowsOf('a'),
    (rows, n) => rows.without(n),
  ),
  'an index': series(
    () => rowsOf('a', ['n']),
    (rows, n) => rows.with(n, { n: -n }).without(ROWS - n),
  ),
  'nested tables': series(
    () =>
      Table.from([[['lobby', 1], { messages: rowsOf('a') }]] as const) as Table<
        readonly [string, number],
        { messages: Rows }
      >,
    (rooms, n) =>
      rooms.with(['lobby', 1], { messages: added(rooms.get(['lobby', 1])!.messages, n) }),
  ),
  'two tables': series(
    () => ({ a: rowsOf('a'), b: rowsOf('b') }),
    ({ a, b }, n) => (n % 2 === 0 ? { a: added(a, n), b } : { a, b: b.without(n) }),
  ),
  'rebuilt tables': series(
    () => rowsOf('a'),
    (rows, n) => Table.from(added(rows, n)),
  ),
}

/** All that a caller can see of a value, with the order of fields and the rows of each index. */
export const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) => {
    if (!Table.isTable(part)) return part === undefined ? 'undefined' : part
    const byIndex = part.indexes.map((field) => [...(part as Rows).rangeBy(field as 'n')])
    return { indexes: part.indexes, rows: [...part], byIndex }
  })

/** The results of the commands from 0 on. */
export function resultsOf(of: Series, length: number): unknown[] {
  let state = of.initial()
  return Array.from({ length }, (_, n) => (state = of.next(state, n)))
}
