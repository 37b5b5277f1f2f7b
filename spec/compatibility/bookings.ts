// An application with a table or SQLite, and jobs, for bundles with earlier releases.
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { lastValueFrom } from 'rxjs'
import { combine, defineMachine, raft, restoreCluster } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { Table } from 'rxraft/table'

interface Booking {
  readonly type: 'book'
  readonly seat: string
}

const inTable = () =>
  defineMachine({
    initial: Table.empty<string, { owner: string }>({ indexes: ['owner'] }),
    commands: {
      book: (seats, { seat }: { seat: string }, context) => [
        seats.with(seat, { owner: 'ada' }),
        enqueue(context, 'mails', seat),
      ],
    },
    queries: { seats: (seats) => [...seats.by('owner', 'ada')].map(([seat]) => seat) },
  })

const inSqlite = (directory: string) =>
  sqlite(join(directory, 'seats.db'), {
    driver: 'libsql',
    migrations: ['create table seats (seat text primary key)'],
    apply: (db, { seat }: Booking, context) => {
      db.run('insert into seats values (?)', seat)
      return enqueue(context, 'mails', seat)
    },
    query: (db) => db.all('select seat from seats order by seat').map(({ seat }) => seat),
  })

export type Kind = 'a table' | 'SQLite'

const logOf = (directory: string) => file(join(directory, 'log'))

export function start(kind: Kind, directory: string) {
  // Both machines have the same commands and queries.
  const app = (kind === 'SQLite' ? inSqlite(directory) : inTable()) as ReturnType<typeof inTable>
  const machine = combine({ app, ...coordination }, { main: 'app' })
  const node = raft({ id: 'a', machine, storage: logOf(directory) })
  node.connect()
  const mails = coordinate(node).queue<string>('mails')
  return {
    book: (seat: string) => node.apply({ type: 'book', seat }),
    contents: async () => ({
      seats: await node.read({ type: 'seats' }),
      mails: (await mails.jobs('waiting')).map(({ value }) => value),
    }),
    snapshot: () => lastValueFrom(node.snapshot()),
    backup: () => buffer(node.backup()),
    stop: () => node.stop(),
  }
}

export const restore = (directory: string, backup: Uint8Array) =>
  restoreCluster(logOf(directory), { backup, id: 'a' })
