// Rows that expire, as a part for `combine`. See docs/guide/recipes.md#keys-that-expire-ttl.
import { defineMachine, type PartOf } from 'rxraft'
import { Table } from 'rxraft/table'

/** Begins with the name of its store, so that stores share one table. */
type Key = readonly string[]
type Row = { value: unknown; until: number }
type Rows = Table<Key, Row>

/** A text from the environment would join the time as digits, and the row would never expire. */
function numberOf(name: string, value: unknown): number {
  if (typeof value === 'number' && !Number.isNaN(value)) return value
  throw new TypeError(`${name} must be a number, not ${JSON.stringify(value)}`)
}

function liveRow(rows: Rows, key: Key, now: number): Row | undefined {
  const row = rows.get(key)
  return row !== undefined && row.until > now ? row : undefined
}

const without = (rows: Rows, pairs: Iterable<[Key, Row]>): Rows =>
  [...pairs].reduce((rest, [key]) => rest.without(key), rows)

/** Each write removes expired rows, so the table needs no timer. */
const write = (rows: Rows, key: Key, row: Row, now: number): Rows =>
  without(rows, rows.rangeBy('until', { lte: now, limit: 100 })).with(key, row)

export const expiring = defineMachine({
  initial: Table.empty<Key, Row>({ indexes: ['until'] }),
  clock: true,
  commands: {
    /** `ttl` is in ms. Without it, the row stays. */
    set(rows, command: { key: Key; value: unknown; ttl?: number | undefined }, { now }) {
      const { key, value, ttl = Infinity } = command
      return [write(rows, key, { value, until: now + numberOf('ttl', ttl) }, now), true]
    },
    /** Gives a row a new `ttl`, and perhaps a new `value`, but brings no deleted row back. */
    touch(rows, command: { key: Key; ttl: number; value?: unknown }, { now }) {
      const row = liveRow(rows, command.key, now)
      const { key, ttl, value = row?.value } = command
      const until = now + numberOf('ttl', ttl)
      return row ? [write(rows, key, { value, until }, now), true] : [rows, false]
    },
    /** Adds to a counter, which expires `ttl` ms after its first count and at 0. */
    count(rows, { key, by, ttl }: { key: Key; by: number; ttl: number }, { now }) {
      const fresh = { value: 0, until: now + numberOf('ttl', ttl) }
      const { value, until } = liveRow(rows, key, now) ?? fresh
      const count = Math.max(0, numberOf('a counted row', value) + numberOf('by', by))
      const next = count > 0 ? write(rows, key, { value: count, until }, now) : rows.without(key)
      return [next, { count, ttl: until - now }]
    },
    delete: (rows, { key }: { key: Key }, { now }) => [
      rows.without(key),
      liveRow(rows, key, now) !== undefined,
    ],
    /** Removes a portion, so that no command blocks the servers. Repeat it until it returns 0. */
    clear(rows, { prefix }: { prefix: Key }) {
      const portion = [...rows.range({ prefix, limit: 1000 })]
      return [without(rows, portion), portion.length]
    },
  },
  queries: {
    /** A query gets no time from the log, so its caller passes `Date.now()`. */
    get: (rows, { key, now }: { key: Key; now: number }) =>
      liveRow(rows, key, numberOf('now', now)),
  },
})

export type Expiring = PartOf<typeof expiring>
