import { Table } from 'rxraft/table'

type Rows = Table<number, string>

/** Adds a row for each command. */
export const shop = {
  initial: Table.empty<number, string>(),
  apply: (rows: Rows, text: string) => [rows.with(rows.size, text), rows.size + 1] as const,
  query: (rows: Rows) => rows.size,
}
