// The application of `reducers.ts` on SQLite.
import { sqlite, type Database, type ReadonlyDatabase } from 'rxraft/machine/sqlite'
import type { AnyMachine, Release } from './edit.ts'
import type { Booking, Context, Row } from './reducers.ts'

export const SCHEMA = 'create table seats (seat text primary key, name text, price integer)'

/** The versions of a database are its migrations, so a release that only adds a command needs one too. */
export const NEXT_VERSION = 'create table unused (id integer primary key)'

/** A handler of `book` that inserts this row. */
export const inserting =
  <B extends Booking>(
    rowOf: (booking: B, context: Context) => Row,
    tableAt = (_version: number) => 'seats',
  ) =>
  (db: Database, booking: B, context: Context) => {
    const row = { seat: booking.seat, ...rowOf(booking, context) }
    const columns = Object.keys(row)
    const values = columns.map((column) => `:${column}`)
    const table = tableAt(context.version)
    db.run(`insert into ${table} (${columns.join()}) values (${values.join()})`, row)
    return 'booked'
  }

export const insert = inserting(({ name }) => ({ name, price: 10 }))

export function remove(db: Database, { seat }: Booking) {
  db.run('delete from seats where seat = ?', seat)
  return 'cancelled'
}

/** A query gets no version, so it finds the table by its name. */
const rowsIn = (db: ReadonlyDatabase): readonly Row[] => {
  const isRenamed = db.get("select 1 from sqlite_master where name = 'places'") !== undefined
  return db.all<Row>(`select * from ${isRenamed ? 'places' : 'seats'}`)
}

export const selects = {
  owners: (db: ReadonlyDatabase) =>
    Object.fromEntries(rowsIn(db).map((row) => [String(row['seat']), row['name'] ?? row['guest']])),
  field: (db: ReadonlyDatabase, { seat, field }: { seat: string; field: string }) =>
    rowsIn(db).find((row) => row['seat'] === seat)?.[field] ?? null,
}

/** The first release, with these options in place of its own. */
export const database = (changes: object = {}) =>
  ({
    SQLite: (path) =>
      sqlite(path, {
        migrations: [SCHEMA],
        commands: { book: insert },
        queries: selects,
        ...changes,
      }) as unknown as AnyMachine,
  }) satisfies Release

/** A release with a second migration. */
export const migrated = (migration: string, changes: object = {}) =>
  database({ migrations: [SCHEMA, migration], ...changes })
