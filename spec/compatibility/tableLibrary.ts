// What a program with tables imports, for bundles with earlier releases.
export { combine, raft } from 'rxraft'
export { Table } from 'rxraft/table'
