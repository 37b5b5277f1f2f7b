// The entry point `rxraft/table`.

export { pageOf } from './pageOf.ts'
export { Table } from './publicTable.ts'
export { rowsOf, type PagedRows, type Rows } from './rowsOf.ts'
export type {
  CompoundRange,
  IndexField,
  IndexFields,
  IndexValue,
  IndexValues,
  Key,
  KeyRange,
  Page,
  RowChange,
  TableOptions,
} from './types.ts'
