import { defineMachine } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { Table } from 'rxraft/table'

export interface Row {
  readonly key: string
  readonly value: string
  /** How often the command was applied. */
  readonly times: number
}

export interface Put {
  readonly key: string
  readonly value: string
  /** Fills the log, and not the state. */
  readonly ballast: string
}

export const valueOf = (key: string): string => `value-of-${key}-`.padEnd(200, 'v')

export const REFUSAL = 'refused by the machine'

function refuse(): never {
  throw new Error(REFUSAL)
}

/** The same commands and query, in memory and in a database. */
export const MACHINES = {
  table: () =>
    defineMachine({
      initial: { rows: Table.empty<string, Row>() },
      commands: {
        put: ({ rows }, { key, value }: Put) => {
          const times = (rows.get(key)?.times ?? 0) + 1
          return [{ rows: rows.with(key, { key, value, times }) }, key]
        },
        refuse,
      },
      queries: { all: ({ rows }) => [...rows.values()] },
    }),
  sqlite: (directory: string) =>
    sqlite(`${directory}/app.db`, {
      migrations: ['create table item (key text primary key, value text, times integer)'],
      commands: {
        put: (db, { key, value }: Put) => {
          const sql =
            'insert into item values (?, ?, 1) on conflict do update set times = times + 1'
          db.run(sql, key, value)
          return key
        },
        refuse,
      },
      queries: { all: (db) => db.all('select key, value, times from item order by key') },
    }),
}

export type MachineName = keyof typeof MACHINES
