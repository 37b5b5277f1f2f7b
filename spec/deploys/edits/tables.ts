import { Table } from 'rxraft/table'
import type { Edit, Feature, Release } from '../edit.ts'
import { book, initialOf, inMemory, ownersIn, put, queries, reducers } from '../reducers.ts'
import { rowOf, shop, upgraded, type Booking, type Context, type Row } from '../reducers.ts'
import type { Rows, State } from '../reducers.ts'
import { DIFFERS, MISFITS, RESTART, UPGRADE, WORKS } from './common.ts'

type WithGuests = State & { readonly guests: Rows }

const addGuest = (state: WithGuests, { name }: Booking) =>
  [{ ...state, guests: put(state.guests, name, {}) }, 'added'] as const

const seatsOf = ({ seats }: State, { name }: Booking) =>
  [...(seats as Table<string, Row>).by('name', name)].map(([seat]) => seat)

const indexed = (...indexes: string[]): Release => ({
  table: reducers((empty) => ({
    initial: { seats: empty(...indexes), sold: 0 },
    queries: { ...queries, seatsOf },
  })).table,
})

/** The first booking of every past is older than any snapshot. */
const findsOldRow = (): Feature => ({
  commands: [],
  query: { type: 'seatsOf', name: 'guest 0' },
  answer: ['seat 0'],
})

export const TABLE_EDITS: readonly Edit[] = [
  {
    label: 'adds a table or a `Map` to `initial`',
    after: reducers((empty) => ({
      initial: { ...initialOf(empty), guests: empty() },
      commands: { book, addGuest: { since: 1, apply: addGuest } },
      queries: {
        ...queries,
        isGuest: ({ guests }: WithGuests, { name }: Booking) => guests.has(name),
      },
    })),
    feature: (name) => ({
      commands: [{ type: 'addGuest', name }],
      query: { type: 'isGuest', name },
      answer: true,
    }),
    ...WORKS,
    remedy: 'give the commands that change it `since`',
  },
  {
    label: 'renames a table or a `Map`',
    after: reducers((empty) => ({
      initial: { places: empty(), sold: 0 },
      commands: {
        book: (state: { places: Rows; sold: number }, booking: Booking) => [
          { places: put(state.places, booking.seat, rowOf(booking)), sold: state.sold + 1 },
          'booked',
        ],
      },
      queries: { owners: ({ places }: { places: Rows }) => ownersIn(places) },
    })),
    ...MISFITS,
    // An old command fails if it finds no table under the new name.
    errors: [...MISFITS.errors, 'replay-failed'],
    remedy: 'use `defineUpgrade`',
  },
  {
    label: 'removes a table or a `Map` that no command has changed',
    before: reducers((empty) => ({ initial: { ...initialOf(empty), guests: empty() } })),
    after: reducers(),
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'removes a table or a `Map` that has rows',
    before: reducers((empty) => ({
      initial: { ...initialOf(empty), guests: empty() },
      commands: {
        book: (state: WithGuests, booking: Booking, context: Context) =>
          book(addGuest(state, booking)[0], booking, context),
      },
    })),
    after: reducers(),
    ...DIFFERS,
    remedy: 'use `defineUpgrade`',
  },
  {
    label: 'moves from a `Map` to a table with `defineUpgrade`',
    after: {
      Map: inMemory((empty) =>
        upgraded(shop(empty), {
          version: 1,
          upgrade: ({ seats, sold }: State): State => ({
            seats: Table.from(seats, { indexes: ['name'] }),
            sold,
          }),
          commands: { book },
          queries: { ...queries, seatsOf },
        }),
      ).Map,
    },
    feature: findsOldRow,
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'adds an index',
    after: indexed('name'),
    feature: findsOldRow,
    ...WORKS,
    remedy: 'give the commands that use it `since`',
  },
  {
    label: 'replaces an index with another',
    before: indexed('price'),
    after: indexed('name'),
    feature: findsOldRow,
    ...WORKS,
    remedy: 'keep an index that a command has used',
  },
  {
    label: 'removes an index',
    before: indexed('name'),
    after: indexed(),
    ...WORKS,
    remedy: 'keep an index that a command has used',
  },
]
