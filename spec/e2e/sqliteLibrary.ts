// What a server with SQLite needs, for bundles with earlier releases.
export { raft, restoreCluster } from 'rxraft'
export * as machine from 'rxraft/machine/sqlite'
export { sqlite } from 'rxraft/machine/sqlite'
