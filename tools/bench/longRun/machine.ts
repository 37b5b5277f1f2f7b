import { combine, defineMachine } from 'rxraft'
import { coordination, enqueue } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { addsJob, rowOf, USERS, type Totals } from './workload.ts'

type Note = Totals & { readonly user: number; readonly text: string }

const notes = defineMachine({
  initial: Table.empty<number, Note>({ indexes: ['user'] }),
  commands: {
    save(rows, { write, text }: { write: number; text: string }, context) {
      const key = rowOf(write)
      const { count, sum } = rows.get(key) ?? { count: 0, sum: 0 }
      if (addsJob(write)) enqueue(context, 'mails', { write }, { maxLosses: 100 })
      const note = { user: key % USERS, text, count: count + 1, sum: sum + write }
      return [rows.with(key, note), { key, version: note.count }]
    },
  },
  queries: {
    mine: (rows, { user }: { user: number }) => [...rows.by('user', user)],
    all: (rows) => [...rows],
  },
})

export const machine = combine({ notes, ...coordination }, { main: 'notes' })
