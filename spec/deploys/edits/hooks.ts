import type { ReadonlyDatabase } from 'rxraft/machine/sqlite'
import { database } from '../database.ts'
import type { Edit, Release } from '../edit.ts'
import { put, reducers, type Row, type State } from '../reducers.ts'
import { FIRST } from '../releases.ts'
import { MISFITS, RESTART, WORKS } from './common.ts'

const fingerprinted = (format: (count: number) => number | string): Release => ({
  ...reducers({ fingerprint: ({ sold }: State) => format(sold) }),
  ...database({
    fingerprint: (db: ReadonlyDatabase) => format(db.all('select 1 from seats').length),
  }),
})

const IN_PIECES = reducers({
  snapshot: ({ seats }: State) => seats.entries(),
  restore: ({ seats, sold }: State, [seat, row]: [string, Row]) => ({
    seats: put(seats, seat, row),
    sold: sold + 1,
  }),
})

export const HOOK_EDITS: readonly Edit[] = [
  { label: 'adds `fingerprint`', after: fingerprinted(Number), ...WORKS, remedy: RESTART },
  {
    label: 'changes what `fingerprint` returns',
    before: fingerprinted(Number),
    after: fingerprinted((count) => `sold:${count}`),
    cluster: 'stops',
    lone: 'works',
    errors: ['replay-differs'],
    remedy: 'remove it in one release, and add the new one in the next',
  },
  {
    label: 'removes `fingerprint`',
    before: fingerprinted(Number),
    after: FIRST,
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'adds `snapshot` and `restore`',
    after: IN_PIECES,
    isOneWay: true,
    ...WORKS,
    remedy: 'you can go back only until the new code takes a snapshot',
  },
  {
    label: 'removes `snapshot` and `restore`',
    before: IN_PIECES,
    after: reducers(),
    ...MISFITS,
    lone: { usually: 'works', withSnapshot: 'stops' },
    remedy: 'keep them, or leave them out of a new version with `defineUpgrade`',
  },
]
