import type { Batch } from './batch.ts'
import type { Ballot, Index, NodeId, Position, SavedIdentity, SnapshotMeta } from './types.ts'

/**
 * Term, vote and entries to write. The storage acknowledges a save when all of it is durable, and messages that depend on it wait
 * until then. After a crash in between, the disk may have nothing of the save, or the ballot with the first batches.
 */
export interface Save extends Ballot {
  readonly type: 'save'
  /** Counts this node's saves from 1, without a gap. */
  readonly sequence: number
  /**
   * Batches to append, in order. A batch that does not begin after the last entry replaces all entries from its `index` on
   * (§5.3). So the log is never truncated without new entries.
   */
  readonly batches: readonly Batch[]
  /**
   * First drop the whole log. It continues after this entry, which a durable snapshot covers (§7). With index 0 the log begins
   * again: it had no commands.
   */
  readonly reset?: Position
  /** Replaces the saved identity. Durable no later than the rest of the save. */
  readonly identity?: SavedIdentity
  /**
   * Entries whose commands have failed. Keep them until a snapshot covers them. A storage may ignore them: then a
   * repaired reducer can apply these commands in a replay.
   */
  readonly failed?: readonly Index[]
}

/**
 * A chunk of a snapshot to write (§7). The next one comes when this one is written. A chunk with offset 0 begins a new snapshot, and
 * drops one that was not finished.
 */
export interface WriteChunk {
  readonly type: 'writeChunk'
  readonly mark: SnapshotMeta
  /** Bytes of the snapshot before this chunk. */
  readonly offset: number
  /** Valid until the storage answers this request. Copy what you need longer. */
  readonly bytes: Uint8Array
  /** The snapshot ends with this chunk. */
  readonly isLast: boolean
  /** With the last chunk: the CRC-32 that the whole snapshot must have. `undefined` if it is not known. */
  readonly checksum: number | undefined
  /** Commands wait for the end of this snapshot, so a storage that rests between chunks should not. */
  readonly isUrgent?: true
}

/** Asks for a chunk of the newest snapshot. */
export interface ReadChunk {
  readonly type: 'readChunk'
  /** The last entry that the wanted snapshot covers. */
  readonly index: Index
  readonly offset: number
  /** Copy this into the answer. It names the server that needs the chunk. */
  readonly reader: NodeId
  /**
   * The node can replace a damaged snapshot. In place of an error, the storage may emit the notice `snapshot-lost`, and
   * answer without bytes.
   */
  readonly canReplace?: boolean
}

/** Entries before this one may be deleted, at any time. Needs no answer. */
export interface Compact {
  readonly type: 'forget'
  readonly before: Index
}

/** All requests to a storage. */
export type DiskRequest = Save | WriteChunk | ReadChunk | Compact

/** All events of a storage. The first one is `Loaded`. */
export type DiskEvent =
  Loaded | Saved | ChunkWritten | ChunkRefused | ChunkRead | DiskSpace | Notice

/** A save is durable. */
export interface Saved {
  readonly type: 'saved'
  readonly sequence: number
  readonly term: number
}

/** What the disk held when it was opened. The first event of a storage. */
export interface Loaded extends Ballot {
  readonly type: 'restored'
  /**
   * The log: consecutive entries whose terms never fall. Empty on a new disk. It begins at index 1, or with a snapshot no later than
   * the entry after the snapshot.
   */
  readonly batches: readonly Batch[]
  /** Describes the newest complete snapshot. */
  readonly snapshot?: SnapshotMeta
  /** The last record was torn and is cut off, so its entries may be missing. Default false. */
  readonly isTorn?: boolean
  /** The identity that was saved last. Left out if none was saved. */
  readonly identity?: SavedIdentity
  /** The `failed` entries of all saves, in any order. Those that the snapshot covers may be left out. */
  readonly failed?: readonly Index[]
}

/**
 * The disk is full, or has space again. The storage writes as much as fits, and the rest when there is space again.
 */
export interface DiskSpace {
  readonly type: 'space'
  /** The disk is full. */
  readonly isShort: boolean
}

/** A chunk of a snapshot is written. After the last one, the whole snapshot is durable and replaces the one before it. */
export interface ChunkWritten {
  readonly type: 'chunkWritten'
  readonly index: Index
  /** Bytes of the snapshot so far. */
  readonly end: number
  readonly isLast: boolean
}

/** The snapshot does not match its checksum, or does not fit on the disk. It is dropped, and the one before it stays. */
export interface ChunkRefused {
  readonly type: 'chunkRefused'
  readonly index: Index
}

/** The answer to {@link ReadChunk}. */
export interface ChunkRead {
  readonly type: 'chunkRead'
  readonly reader: NodeId
  readonly index: Index
  readonly offset: number
  /**
   * `undefined` if a newer snapshot has replaced this one. Must stay valid until the reader has asked for two more chunks.
   */
  readonly bytes: Uint8Array | undefined
  readonly isLast: boolean
  /** With the last chunk: CRC-32 of the whole snapshot. */
  readonly checksum: number | undefined
  /** With the first of several chunks: bytes of the whole snapshot. */
  readonly size?: number
}

/** `warn` deserves a look, and after `error` this server fails its callers until somebody acts. */
export type NoticeLevel = 'debug' | 'info' | 'warn' | 'error'

/** Tells an operator about something that does not change the protocol, such as a lost connection. The option `log` and `trace$` get it. */
export interface Notice {
  readonly type: 'notice'
  readonly source: 'storage' | 'transport' | 'engine'
  /** A stable name in kebab case, such as `torn-tail` or `peer-connected`. */
  readonly code: string
  /** One sentence for a person. */
  readonly message: string
  /** Always set in `log` and `trace$`. An adapter sets it for a code of its own, which otherwise is `info`. */
  readonly level?: NoticeLevel
  /** Set if `message` can quote the application's data: the same news without it, for readers who may not see that data. */
  readonly summary?: string
  /** The other server, if there is one. */
  readonly peer?: string
  readonly cause?: unknown
}
