import type { Millis, NodeId } from '../../../lib/protocol/types.ts'

/** A fault, or the end of one, with all its data. */
export type Fault = NetworkFault | ProcessFault | ClockFault | DiskFault

export type NetworkFault =
  /** All messages in one direction are lost. */
  | { readonly type: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Servers can reach only those in their own group. */
  | { readonly type: 'partition'; readonly groups: readonly (readonly NodeId[])[] }
  /** Two groups that can reach only `over`, and not each other. */
  | {
      readonly type: 'bridge'
      readonly over: NodeId
      readonly groups: readonly (readonly NodeId[])[]
    }
  /** Each server can reach only the two next to it in a ring. */
  | { readonly type: 'ring'; readonly order: readonly NodeId[] }
  /** Ends all cuts. */
  | { readonly type: 'heal' }
  /** Share of messages that are lost, 0 to 1. */
  | { readonly type: 'lose'; readonly rate: number }
  /** Share of messages that arrive twice. */
  | { readonly type: 'duplicate'; readonly rate: number }
  /** Share of messages that may overtake earlier ones. */
  | { readonly type: 'reorder'; readonly rate: number }
  /** Each message takes up to `ms` longer. */
  | { readonly type: 'delay'; readonly ms: Millis }
  /** Share of messages that arrive again, up to `ms` later. */
  | { readonly type: 'echo'; readonly rate: number; readonly ms: Millis }
  /** Messages in one direction wait. */
  | { readonly type: 'hold'; readonly from: NodeId; readonly to: NodeId }
  /** Waiting messages arrive at once, in order. */
  | { readonly type: 'release'; readonly from: NodeId; readonly to: NodeId }

export type ProcessFault =
  /** The process dies. All its writes reach the disk, synced or not. */
  | { readonly type: 'crash'; readonly id: NodeId }
  /**
   * `members` replaces the server's option from then on, if the cluster can tolerate it (see
   * `memberLists.ts`).
   */
  | { readonly type: 'restart'; readonly id: NodeId; readonly members?: readonly NodeId[] }
  /** The process is suspended: its timers and messages wait. */
  | { readonly type: 'pause'; readonly id: NodeId }
  | { readonly type: 'resume'; readonly id: NodeId }

export type ClockFault =
  /** The server's clock jumps forward by `ms`. */
  | { readonly type: 'jump'; readonly id: NodeId; readonly ms: Millis }
  /** The server's clock runs at `rate` times the normal speed. */
  | { readonly type: 'drift'; readonly id: NodeId; readonly rate: number }

export type DiskFault =
  /** Each sync takes `ms` longer, and each chunk of a snapshot up to `ms`; 0 ends the fault. */
  | { readonly type: 'slowDisk'; readonly id: NodeId; readonly ms: Millis }
  /** Syncs block until `unstallDisk`. Snapshots may block, too. */
  | { readonly type: 'stallDisk'; readonly id: NodeId }
  | { readonly type: 'unstallDisk'; readonly id: NodeId }
  /** The next sync fails, which stops the node. The part `keep` of the unsynced data is on disk. */
  | { readonly type: 'failFsync'; readonly id: NodeId; readonly keep: number }
  /** The power fails during the next sync. The part `keep` of the unsynced data is on disk. */
  | { readonly type: 'tearWrite'; readonly id: NodeId; readonly keep: number }
  /** The power fails during the next sync. All unsynced data is lost. */
  | { readonly type: 'loseWrites'; readonly id: NodeId }
  /** The server crashes, and its log can no longer be read: it stays down. */
  | { readonly type: 'flipBit'; readonly id: NodeId }
  /**
   * The power fails while the next chunk of a snapshot is written or read. Part of the unsynced data is on
   * disk. A fully written snapshot survives with the probability `keep`.
   */
  | {
      readonly type: 'tearSnapshot'
      readonly id: NodeId
      readonly keep: number
      /** Whether to wait for the last chunk of another server's snapshot. */
      readonly isEnd: boolean
    }
  /** A bit flips in the next snapshot from another server, before it is stored. The checksum reveals it. */
  | { readonly type: 'garbleChunk'; readonly id: NodeId }
  /**
   * The server's snapshot can no longer be read. If the server reads it before there is a newer one, it stays
   * down.
   */
  | { readonly type: 'flipSnapshot'; readonly id: NodeId }
  /** Saves fail until `freeDisk`, which stops the node. Snapshots are only refused. */
  | { readonly type: 'fillDisk'; readonly id: NodeId }
  | { readonly type: 'freeDisk'; readonly id: NodeId }
  /** The disk reports that it has no space for new entries, until `makeRoom`. It still accepts saves. */
  | { readonly type: 'runShort'; readonly id: NodeId }
  | { readonly type: 'makeRoom'; readonly id: NodeId }
  /** The server crashes, and its disk is erased. It may vote twice in a term, which Raft does not survive. */
  | { readonly type: 'wipeDisk'; readonly id: NodeId }

export type FaultKind = Fault['type']

/** A fault and its time in virtual ms. A list of them is a schedule, which can be replayed. */
export type FaultEvent = Fault & { readonly at: Millis; readonly aim?: TargetLeader }

/**
 * Redirects a fault to the server that leads when it strikes: `as` and the leader are exchanged in it. The
 * end of a fault has the same `number` as its beginning, and hits the same server.
 */
export interface TargetLeader {
  readonly as: NodeId
  readonly number: number
}
