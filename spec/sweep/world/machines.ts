// The application of the sweep: a list of items, as a reducer and in SQLite.
import { combine, type Machine } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { Table } from 'rxraft/table'

export interface Put {
  readonly type: 'put'
  readonly tags: string[]
  /** Decoded bytes are views, unless somebody copies them. */
  readonly key: Uint8Array
}

export interface Item {
  readonly tags: string[]
  /** `Object.freeze` does not protect a Map. */
  readonly sizes: Map<string, number>
}

export interface App {
  readonly items: readonly Item[]
  readonly rows: Table<string, { readonly count: number; readonly tags: string[] }>
}

export const put = (): Put => ({ type: 'put', tags: ['x', 'y'], key: Uint8Array.of(1, 2) })
export const listItems = () => ({ type: 'items' }) as const

type ListItems = ReturnType<typeof listItems>

const itemOf = (tags: string[]): Item => ({ tags, sizes: new Map([['x', 1]]) })

/** The state shares objects with commands and results, so a change of those can reach it. */
export function reducerMachine({ hasBug = false } = {}) {
  const app: Machine<App, Put, Item, ListItems, readonly Item[]> = {
    initial: { items: [], rows: Table.empty() },
    apply({ items, rows }, { tags }) {
      if (hasBug && tags.length === 0)
        throw new Error('this server alone refuses an item without tags')
      const item = itemOf(tags)
      const row = { count: items.length, tags: ['x'] }
      return [{ items: [...items, item], rows: rows.with('key', row) }, item]
    },
    query: ({ items }) => items,
  }
  return combine({ app, ...coordination }, { main: 'app' })
}

/** Runs in this thread, because another one would have real timers. */
export function sqliteMachine(path: string) {
  const app = sqlite<Put, Item, ListItems, Item[]>(path, {
    migrations: ['create table item (tags text not null)'],
    apply(db, { tags }) {
      db.run('insert into item values (?)', tags.join())
      return itemOf(tags)
    },
    query: (db) =>
      db.all<{ tags: string }>('select tags from item').map(({ tags }) => itemOf(tags.split(','))),
  })
  return combine({ app, ...coordination }, { main: 'app' })
}
