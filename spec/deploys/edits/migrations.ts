import { database, inserting, migrated, NEXT_VERSION, SCHEMA } from '../database.ts'
import type { Edit } from '../edit.ts'
import { rowOf, type Booking, type Row } from '../reducers.ts'
import { booksWith, RESTART, UPGRADE, WORKS } from './common.ts'

/** Serves both schemas. */
const afterMigration = (newRowOf: (booking: Booking) => Row) => ({
  commands: {
    book: inserting((booking, { version }) => (version < 2 ? rowOf : newRowOf)(booking)),
  },
})

const BOTH_SCHEMAS = 'let the commands serve both schemas, then upgrade'

export const MIGRATION_EDITS: readonly Edit[] = [
  {
    label: 'adds a table and an index in a new migration',
    after: migrated(`${NEXT_VERSION}; create index by_name on seats (name)`),
    feature: booksWith('name', 'ada'),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'adds a column in a new migration',
    after: migrated(
      'alter table seats add column note text',
      afterMigration((booking) => ({ ...rowOf(booking), note: booking.note ?? '' })),
    ),
    feature: booksWith('note', 'aisle', { note: 'aisle' }),
    ...WORKS,
    remedy: BOTH_SCHEMAS,
  },
  {
    label: 'renames a column in a new migration',
    after: migrated(
      'alter table seats rename column name to guest',
      afterMigration(({ name }) => ({ guest: name, price: 10 })),
    ),
    feature: booksWith('guest', 'ada'),
    ...WORKS,
    remedy: BOTH_SCHEMAS,
  },
  {
    label: 'drops a column in a new migration',
    after: migrated(
      'alter table seats drop column price',
      afterMigration(({ name }) => ({ name })),
    ),
    feature: booksWith('price', null),
    ...WORKS,
    remedy: BOTH_SCHEMAS,
  },
  {
    label: 'renames a table in a new migration',
    after: migrated('alter table seats rename to places', {
      commands: { book: inserting(rowOf, (version) => (version < 2 ? 'seats' : 'places')) },
    }),
    feature: booksWith('name', 'ada'),
    ...WORKS,
    remedy: BOTH_SCHEMAS,
  },
  {
    label: 'drops a table and an index in a new migration',
    before: migrated(`${NEXT_VERSION}; create index by_name on seats (name)`),
    after: database({
      migrations: [
        SCHEMA,
        `${NEXT_VERSION}; create index by_name on seats (name)`,
        'drop table unused; drop index by_name',
      ],
    }),
    feature: booksWith('name', 'ada'),
    ...WORKS,
    remedy: BOTH_SCHEMAS,
  },
  {
    label: 'adds a comment to an applied migration',
    after: database({ migrations: [`-- One row for each sold seat.\n${SCHEMA}`] }),
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'changes an applied migration',
    after: database({ migrations: [SCHEMA.replace(/\)$/, ', note text)')] }),
    cluster: 'stops',
    lone: 'stops',
    spoilsNewDisk: true,
    errors: ['migration-changed', 'replay-differs'],
    remedy: 'add a new migration. Delete a new database that has run the changed one',
  },
  {
    label: 'removes an applied migration',
    before: migrated(NEXT_VERSION),
    after: database(),
    cluster: 'stops',
    lone: 'stops',
    errors: ['unknown-version'],
    remedy: 'keep it, and undo it in a new migration',
  },
]
