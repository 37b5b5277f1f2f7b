import { database, insert, inserting, migrated, NEXT_VERSION } from '../database.ts'
import { remove, selects } from '../database.ts'
import type { Edit, Release } from '../edit.ts'
import { book, cancel, initialOf, inMemory, queries, reducers } from '../reducers.ts'
import { storing, type Booking, type Context, type State } from '../reducers.ts'
import { FIRST, WITH_CANCEL } from '../releases.ts'
import { booksWith, cancels, DIFFERS, FAILS, RESTART, UPGRADE, WORKS } from './common.ts'

const dearerFrom =
  (first: number) =>
  ({ name }: Booking, { version }: Context) => ({ name, price: version < first ? 10 : 12 })

const ofGuest = ({ guest }: Booking & { guest?: string }) => ({ name: guest ?? '', price: 10 })

const trimming = (fallback?: string): Release => {
  const rowOf = ({ name }: Booking) => ({ name: (name ?? fallback).trim(), price: 10 })
  return {
    ...reducers({ commands: { book: storing(rowOf) } }),
    ...database({ commands: { book: inserting(rowOf) } }),
  }
}

const schema = {
  '~standard': { version: 1, vendor: 'shop', validate: (value: unknown) => ({ value }) },
}

export const COMMAND_EDITS: readonly Edit[] = [
  { label: 'changes nothing in the machine', after: FIRST, ...WORKS, remedy: RESTART },
  {
    label: 'adds a query',
    after: {
      ...reducers({ queries: { ...queries, currency: () => 'EUR' } }),
      ...database({ queries: { ...selects, currency: () => 'EUR' } }),
    },
    feature: () => ({ commands: [], query: { type: 'currency' }, answer: 'EUR' }),
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'adds a command with `since`',
    after: WITH_CANCEL,
    feature: cancels,
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'gives a command a `schema`',
    after: {
      ...reducers({ commands: { book: { schema, apply: book } } }),
      ...database({ commands: { book: { schema, apply: insert } } }),
    },
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'changes a command from the next version on',
    after: {
      ...reducers({ version: 1, commands: { book: storing(dearerFrom(1)) } }),
      ...migrated(NEXT_VERSION, { commands: { book: inserting(dearerFrom(2)) } }),
    },
    feature: booksWith('price', 12),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'changes what a command writes, without a version',
    after: {
      ...reducers({ commands: { book: storing(dearerFrom(0)) } }),
      ...database({ commands: { book: inserting(dearerFrom(0)) } }),
    },
    ...DIFFERS,
    remedy: 'keep the old behaviour for a lower `context.version`',
  },
  {
    label: 'mends a handler that has thrown',
    before: trimming(),
    after: trimming('nobody'),
    hasFailure: true,
    feature: booksWith('name', 'nobody', { name: undefined }),
    ...WORKS,
    onNewDisks: 'stops',
    withoutReplay: 'works',
    errors: ['replay-differs', 'replay-failed'],
    remedy: 'use a version if such commands still arrive, or on new disks',
  },
  {
    label: 'renames a command',
    after: {
      ...reducers({ commands: { reserve: book } }),
      ...database({ commands: { reserve: insert } }),
    },
    ...FAILS,
    remedy: 'add a new command, and keep the old one',
  },
  {
    label: 'renames a field of a command',
    after: {
      ...reducers({ commands: { book: storing(ofGuest) } }),
      ...database({ commands: { book: inserting(ofGuest) } }),
    },
    ...DIFFERS,
    remedy: 'add a new command, and keep the old one',
  },
  {
    label: 'removes a command that is in the log',
    before: {
      ...reducers({ commands: { book, cancel } }),
      ...database({ commands: { book: insert, cancel: remove } }),
    },
    after: { ...reducers({ commands: { cancel } }), ...database({ commands: { cancel: remove } }) },
    ...FAILS,
    remedy: 'keep its handler',
  },
  {
    label: 'removes a command that nobody has called',
    before: {
      ...reducers({ commands: { book, cancel } }),
      ...database({ commands: { book: insert, cancel: remove } }),
    },
    after: FIRST,
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'adds `clock`, and uses it from the next version on',
    after: reducers({
      version: 1,
      clock: true,
      commands: {
        book: storing(({ name }, context) => ({
          ...{ name, price: 10 },
          ...(context.version >= 1 && { at: context.now, clock: typeof context.now }),
        })),
      },
    }),
    feature: booksWith('clock', 'number'),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'moves a plain reducer to `defineMachine`',
    before: inMemory((empty) => ({
      initial: initialOf(empty),
      apply: book,
      query: (state: State) => queries.owners(state),
    })),
    after: reducers(),
    feature: booksWith('price', 10),
    ...WORKS,
    remedy: RESTART,
  },
]
