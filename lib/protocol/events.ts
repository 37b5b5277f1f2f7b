import type { Fingerprint } from './additions/notes/reports.ts'
import type { Batch, EntryKind } from './batch.ts'
import type { Changes } from './comparison/state/changes.ts'
import type { Outcomes } from './comparison/state/outcomes.ts'
import type { Evidence } from './comparison/state/comparison.ts'
import type { StateHash, Manifest } from './comparison/state/manifest.ts'
import type { Mark } from './entries/marks.ts'
import type { Envelope } from './messages.ts'
import type { Stamp } from './entries/stamps.ts'
import type {
  ChunkRead,
  ChunkRefused,
  ChunkWritten,
  DiskSpace,
  Loaded,
  Notice,
  Saved,
} from './storage.ts'
import type {
  Index,
  InitialMembers,
  MachineTraits,
  MembershipChange,
  Millis,
  NodeId,
  Position,
  Room,
  Term,
} from './types.ts'
import type { WantedUpgrade } from './entries/upgrades.ts'
import type { Check, Doubt } from './comparison/state/replay.ts'

/** All events of a server, each with the time at which it came. */
export type Event =
  /** The disk was read. */
  | LoadedEvent
  /** A save is on disk. */
  | Stamped<Saved>
  /** An adapter tells an operator something. Changes no state. */
  | Stamped<Notice>
  /** A message arrived. */
  | { readonly type: 'received'; readonly at: Millis; readonly envelope: Envelope }
  /** A follower had no contact with a leader for its election timeout (§5.2). */
  | { readonly type: 'electionTimeout'; readonly at: Millis }
  /** The leader's next heartbeat is due (§5.2). */
  | { readonly type: 'heartbeatTimeout'; readonly at: Millis }
  /** The leader had no contact with a quorum for an election timeout (thesis §6.2). */
  | { readonly type: 'quorumTimeout'; readonly at: Millis }
  /** This server has had no leader for so long that it may have been removed. */
  | { readonly type: 'membershipTimeout'; readonly at: Millis }
  /** The timestamp and the random seed for the proposals of this turn. */
  | { readonly type: 'clock'; readonly at: Millis; readonly stamp: Stamp }
  | ProposeEvent
  /** A caller wants a linearizable read. */
  | { readonly type: 'read'; readonly at: Millis; readonly ticket: number }
  /** A caller wants a snapshot. */
  | { readonly type: 'snapshotWanted'; readonly at: Millis; readonly ticket: number }
  /** A caller wants other members. */
  | {
      readonly type: 'changeWanted'
      readonly at: Millis
      readonly ticket: number
      readonly plan: MembershipChange
    }
  /** A caller wants another leader: `to`, or the server with the longest log. */
  | {
      readonly type: 'transferWanted'
      readonly at: Millis
      readonly ticket: number
      readonly to: NodeId | undefined
    }
  /** The disk has written, refused or read a chunk of a snapshot. */
  | Stamped<ChunkWritten>
  | Stamped<ChunkRefused>
  | Stamped<ChunkRead>
  /** The disk is full, or has space again. */
  | Stamped<DiskSpace>
  /** The database of a durable machine waits for something, or goes on. */
  | {
      readonly type: 'machineShort'
      readonly at: Millis
      readonly lacks: 'space' | 'descriptors' | undefined
    }
  /** The application names the initial members after the start. */
  | { readonly type: 'bootstrap'; readonly at: Millis; readonly members: InitialMembers }
  /** The application says whether this server is short of memory or of disk space. */
  | { readonly type: 'full'; readonly at: Millis; readonly isFull: boolean }
  /** This server has measured its memory. */
  | { readonly type: 'room'; readonly at: Millis; readonly room: Omit<Room, 'server'> }
  /** The state machine gave a chunk of its state after the entry at `index`. Valid until the next chunk is asked for. */
  | (Position & {
      readonly type: 'captured'
      readonly at: Millis
      readonly offset: number
      readonly bytes: Uint8Array
      readonly isLast: boolean
      /** With the last chunk: a consumer still needs the entries after this one. */
      readonly keepAfter?: Index
      /** Commands wait for the end of this snapshot. */
      readonly isUrgent?: true
    })
  /** The state machine gives no snapshot of its present state. */
  | { readonly type: 'captureRefused'; readonly at: Millis; readonly error: Error }
  /** The state machine has no memory for its old state beside the one that it restores. */
  | { readonly type: 'stateDropWanted'; readonly at: Millis }
  /** The state machine has restored a chunk of the snapshot that ends with the entry at `index`. */
  | {
      readonly type: 'pieceRestored'
      readonly at: Millis
      readonly index: Index
      readonly isLast: boolean
      /** All failures so far: after the last chunk, those of the snapshot. */
      readonly outcomes?: Outcomes
      /** The latest ones of the restored state. */
      readonly fingerprints?: readonly Fingerprint[]
      /** The state is still this server's own: its database was as new as the snapshot, or the server has just started. */
      readonly isKept?: boolean
      /** The machine has needed further turns after the last chunk. */
      readonly isLate?: boolean
    }
  | AppliedEvent
  | DoubtedEvent
  /** A reducer has taken a digest, or has failed to. `rest` is the pause that its cost calls for. */
  | Stamped<{ readonly type: 'digested'; readonly rest: Millis } & Digested>
  /** A database has these failures on disk. The storage gets them too, in case the database is lost. */
  | { readonly type: 'failuresStored'; readonly at: Millis; readonly failed: readonly Index[] }
  /** The next save is to carry this bookmark. */
  | { readonly type: 'bookmarked'; readonly at: Millis; readonly text: string }
  | StateLostEvent
  /** The machine's database has committed a transaction, or was replaced. */
  | { readonly type: 'changesHashed'; readonly at: Millis; readonly changes: Changes }
  /** It has another sum of changes than this server has acknowledged before its start. */
  | { readonly type: 'sumMissed'; readonly at: Millis }
  /** The state machine has hashed its state at a barrier. */
  | { readonly type: 'hashed'; readonly at: Millis; readonly hash: StateHash }
  /** It has begun to take a manifest at a check. */
  | { readonly type: 'checking'; readonly at: Millis; readonly index: Index }
  /** It has taken that manifest. */
  | Stamped<{ readonly type: 'checked' } & Required<Check>>
  | Stamped<ComparisonEvent>
  | Stamped<AuditEvent>

export interface Digested {
  readonly index: Index
  readonly manifest: Manifest | undefined
}

/** `time` is that of the wall clock. */
export type AuditEvent =
  /** The database has begun to hash its rows at a barrier, beside its commands. */
  | {
      readonly type: 'scanning'
      readonly ticket: number
      readonly index: Index
      readonly time: Millis
    }
  | { readonly type: 'scanned'; readonly hash: StateHash }
  /** A server without a daily comparison so far counts its first day from here. */
  | { readonly type: 'dayBegun'; readonly time: Millis }
  /** The check of a copy has found damage in this server's database. */
  | { readonly type: 'damageFound'; readonly reason: string }

/** The state machine has applied all entries up to `index`. */
export interface AppliedEvent {
  readonly type: 'applied'
  readonly at: Millis
  readonly index: Index
  readonly batches: readonly AppliedBatch[]
  /** How long the state machine took. */
  readonly took?: Millis | undefined
  /** All failures so far. */
  readonly outcomes?: Outcomes
  /** The last entry whose effect the machine has not worked out itself. */
  readonly inherited?: Index | undefined
  /** Failures to save before these results are reported. */
  readonly failed?: readonly Index[] | undefined
}

/** Commands have failed in a replay. The state machine has run the entries up to `index`, and reports their results later. */
export interface DoubtedEvent {
  readonly type: 'doubted'
  readonly at: Millis
  readonly index: Index
  readonly outcomes: Outcomes
  readonly doubts: readonly Doubt[]
}

/** The log cannot bring the machine's database up to date. The machine drops all entries until it gets a snapshot. */
export interface StateLostEvent {
  readonly type: 'stateLost'
  readonly at: Millis
  /** The snapshot that it could not restore, if that is the reason. */
  readonly snapshot: Index | undefined
  /** Stops the server if no other one has a database. */
  readonly error: Error
  /** Instead of stopping, the server then builds its database from the log. */
  readonly canRebuild?: boolean
}

/** What callers of `verify`, `upgrade`, `seal` and `repair` want. */
export type ComparisonEvent =
  | { readonly type: 'reportsWanted'; readonly ticket: number | undefined }
  | { readonly type: 'repairWanted'; readonly from: NodeId; readonly known: Index }
  | { readonly type: 'repairCancelled' }
  | { readonly type: 'sealWanted'; readonly level?: number }
  | { readonly type: 'upgradeWanted'; readonly upgrade: WantedUpgrade }
  | { readonly type: 'markWanted'; readonly mark: Mark }
  | { readonly type: 'datagramWanted'; readonly to: NodeId; readonly bytes: Uint8Array }

export interface LoadedEvent extends Stamped<Loaded> {
  /** Replaces `machineVersion` of the settings: a durable machine knows its version only once it is open. */
  readonly machineVersion?: number | undefined
  readonly machine?: MachineTraits
  readonly isDatabaseEmpty?: boolean
  readonly evidence?: Evidence | undefined
  /** From the storage's place for it. */
  readonly bookmark?: string | undefined
  readonly directory?: string | undefined
  /** The latest ones of a database. */
  readonly fingerprints?: readonly Fingerprint[]
}

/** Callers propose commands: all those of one turn together, packed like a batch. */
export interface ProposeEvent {
  readonly type: 'proposed'
  readonly at: Millis
  readonly ticket: number
  readonly kind: EntryKind
  readonly count: number
  readonly bytes: Uint8Array
  /** Only a log of this term may take the commands, because earlier ones that must come first are in it. Default: any. */
  readonly within?: Term | undefined
  /** A follower forwards the commands, even with the option `forward: false`. Default false. */
  readonly isForwarded?: boolean | undefined
}

export type Stamped<T> = T & { readonly at: Millis }

/** A batch with one result for each of its commands. None if the batch has no commands. */
export interface AppliedBatch {
  readonly batch: Batch
  readonly results: readonly unknown[]
  /** The time of the log at these entries, for a machine with `clock`. */
  readonly now?: number
  /** The database of a durable machine had these entries already, so there are no results. */
  readonly isCovered?: boolean
  /** Fingerprints of the state, after entries of this batch where all servers take one. */
  readonly fingerprints?: readonly Fingerprint[]
}

export type { Fingerprint }
