import { defineMachine } from 'rxraft'
import { Table } from 'rxraft/table'
import type { Row } from './actions.ts'

export const machine = defineMachine({
  initial: Table.empty<string, string>(),
  commands: {
    put: (table, { key, value }: { key: string; value: string }) => [table.with(key, value), null],
    putAll: (table, { rows }: { rows: readonly Row[] }) => [
      rows.reduce((next, [key, value]) => next.with(key, value), table),
      null,
    ],
  },
  queries: { get: (table, { key }: { key: string }) => table.get(key) },
})
