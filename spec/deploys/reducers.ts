// The application that most edits change, with its seats in a `Map` or a table.
import { defineMachine, defineUpgrade } from 'rxraft'
import { Table } from 'rxraft/table'
import type { AnyMachine, Release } from './edit.ts'

export type Row = Readonly<Record<string, string | number | undefined>>
export type Rows = ReadonlyMap<string, Row> | Table<string, Row>

export interface State {
  readonly seats: Rows
  readonly sold: number
}

export interface Booking {
  readonly seat: string
  readonly name: string
  readonly note?: string
}

export interface Context {
  readonly version: number
  /** For a machine with `clock`. */
  readonly now?: number
}

/** Returns no rows, in a `Map` or a table. */
export type Empty = (...indexes: string[]) => Rows

export const put = (rows: Rows, key: string, row: Row): Rows =>
  'with' in rows ? rows.with(key, row) : new Map(rows).set(key, row)

const without = (rows: Rows, key: string): Rows =>
  'with' in rows ? rows.without(key) : new Map([...rows].filter(([other]) => other !== key))

export const ownersIn = (rows: Rows, field = 'name') =>
  Object.fromEntries([...rows].map(([seat, row]) => [seat, row[field]]))

/** A handler of `book` that stores this row. */
export const storing =
  <B extends Booking>(rowOf: (booking: B, context: Context) => Row) =>
  (state: State, booking: B, context: Context) => {
    const seats = put(state.seats, booking.seat, rowOf(booking, context))
    return [{ ...state, seats, sold: state.sold + 1 }, 'booked'] as const
  }

export const rowOf = ({ name }: Booking): Row => ({ name, price: 10 })
export const book = storing(rowOf)

export const cancel = (state: State, { seat }: Booking) =>
  [{ ...state, seats: without(state.seats, seat) }, 'cancelled'] as const

export const queries = {
  owners: ({ seats }: State) => ownersIn(seats),
  field: ({ seats }: State, { seat, field }: { seat: string; field: string }) =>
    seats.get(seat)?.[field] ?? null,
}

export const initialOf = (empty: Empty): State => ({ seats: empty(), sold: 0 })

// Edits replace any member of a definition, so no type fits all of them.
const defined = defineMachine as unknown as (definition: object) => AnyMachine
export const upgraded = defineUpgrade as unknown as (old: AnyMachine, next: object) => AnyMachine

/** The first release, with these members in place of its own. */
export const shop = (empty: Empty, changes: object = {}) =>
  defined({ initial: initialOf(empty), commands: { book }, queries, ...changes })

const EMPTY: Record<'Map' | 'table', Empty> = {
  Map: () => new Map(),
  table: (...indexes) => Table.empty<string, Row>({ indexes }),
}

/** A release of any reducer. */
export const inMemory = (machineOf: (empty: Empty) => object) =>
  ({
    Map: () => machineOf(EMPTY.Map) as AnyMachine,
    table: () => machineOf(EMPTY.table) as AnyMachine,
  }) satisfies Release

/** A release of `shop`. */
export const reducers = (changes: Record<string, unknown> | ((empty: Empty) => object) = {}) =>
  inMemory((empty) => shop(empty, typeof changes === 'function' ? changes(empty) : changes))
