import { defineMachine } from 'rxraft'
import { Table } from 'rxraft/table'

interface Books {
  readonly rows: Table<number, number>
  readonly total: number
}

/** Each order of commands gives other rows. `factor` and `refused` stand for edits of the code. */
export const ledgerWith = ({ factor = 1, refused = 13 } = {}) =>
  defineMachine({
    initial: { rows: Table.empty<number, number>(), total: 0 },
    commands: {
      add({ rows, total }: Books, { by }: { by: number }) {
        if (by === refused) throw new Error('unlucky')
        return [{ rows: rows.with(rows.size, factor * by), total: total + by }, total + by]
      },
    },
    queries: { all: ({ rows }: Books) => [...rows.values()] },
  })

export const ledger = ledgerWith()

export const add = (by: number) => ({ type: 'add', by }) as const
export const ALL = { type: 'all' } as const
