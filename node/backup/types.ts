import type { Index, NodeId, Position } from '../../lib/protocol/types.ts'
import type { StrictOption } from '../../lib/options/optionCheck.ts'

/** Where a backup comes from. `index` is the last entry in it, `term` that of the server. */
export interface BackupHeader extends Position {
  /** `store` is the machine of `rxraft serve`. */
  readonly machine: 'reducer' | 'durable' | 'store'
  /** The version of the machine that was in force. */
  readonly machineVersion: number
  /** The position of each consumer. One below `index` gets its waiting commits after a restore. */
  readonly consumers: readonly (readonly [name: string, position: Index])[]
  /** The backup has the waiting commits after this entry. Backups of 0.3 and earlier do not say. */
  readonly waitingAfter?: Index
  /** The level of the cluster: see `node.seal`. Backups of 0.3 and earlier have only the next two fields. */
  readonly seal?: number
  /** The level is at least 1. */
  readonly isSealed?: boolean
  /** The level is at least 2. */
  readonly hasSecondSeal?: true
  /** The time of the log, if the machine has a clock. Backups of 0.3 and earlier lack it. */
  readonly now?: number
  readonly server: NodeId
  /** The identity of the cluster. Backups of version 0.2 have none. */
  readonly identity?: string | undefined
  /** The name of the cluster, for a store. */
  readonly cluster?: string
  /** The version of rxraft, for a store. */
  readonly version?: string
  /** Time in the form of ISO 8601. */
  readonly createdAt: string
}

/** How much of a backup has been read. */
export interface BackupSize {
  readonly bytes: number
  /** Only a store has keys. */
  readonly keys?: number
}

/** A backup whose checksums are right. */
export type BackupSummary = BackupHeader & BackupSize

/** The bytes of a backup: a stream of Node.js or of the web, `node.backup()`, or all bytes at once. */
export type BackupSource = AsyncIterable<Uint8Array> | Iterable<Uint8Array> | Uint8Array

/** Options of `verifyBackup`. */
export interface ReadBackupOptions extends StrictOption {
  /** What errors call the backup, such as its path. Default: 'the backup'. */
  readonly name?: string
  /** Called after the header, and after each further part. */
  readonly onProgress?: (soFar: BackupSummary) => void
}

/** The servers of a restored cluster. */
export interface RestoredServers extends StrictOption {
  /** Id of the server that gets this storage. */
  readonly id: NodeId
  /** All voters. Restore each of them with the same data, `members` and `at`. Default: this server alone. */
  readonly members?: readonly NodeId[]
  /** The time of the restore, from which the new cluster gets its identity and indexes. Default for one server: now. */
  readonly at?: Date | string
}

/** Restores what `node.backup()` or `rxraft backup` wrote. */
export interface RestoreBackupOptions extends Omit<RestoredServers, 'id'>, ReadBackupOptions {
  /** Id of the server that gets this storage. Default without `members`: the one that took the backup. */
  readonly id?: NodeId
  readonly backup: BackupSource
}

/** The database of a durable machine, from outside a cluster. */
export interface ExistingDatabase {
  /** The version of the machine that the database has already. */
  readonly machineVersion: number
  /** The bytes that `DurableMachine.stage` takes. */
  readonly chunks: AsyncIterable<Uint8Array>
}

/** Begins a cluster with an existing database. */
export interface RestoreDatabaseOptions extends RestoredServers {
  /** For SQLite, see `existingDatabase`. */
  readonly database: ExistingDatabase
}

/** Restores the state of a reducer that you saved yourself. */
export interface RestoreClusterOptions extends RestoredServers {
  /** The log continues after this index and term. Choose higher ones than any client has seen. */
  readonly position: Position
  /** What `machine.snapshot()` yielded. For a machine without that function: the state, as the only piece. */
  readonly pieces: Iterable<unknown> | AsyncIterable<unknown>
  /** The version of that state, as in `status.machineVersion`. The upgrades after it run again. Default: 0. */
  readonly machineVersion?: number
}

/** A new cluster. Its log continues after this position. */
export interface RestoredCluster extends Position {
  /** The server that owns the storage. */
  readonly id: NodeId
  /** Equal on all servers of the cluster. */
  readonly identity: string
}
