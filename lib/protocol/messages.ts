import type { Batch } from './batch.ts'
import type { Identity, Index, Members, NodeId, Term } from './types.ts'

/** A message from one server to another. The transport carries it, and need not understand it. */
export interface Envelope {
  readonly from: NodeId
  readonly to: NodeId
  /** The receiver's address, if the configuration has one. For the sender's transport, which does not send it. */
  readonly address?: string
  /**
   * The sender's cluster, as the sender's disk has it. Left out by servers of earlier versions, and by transports that do not
   * carry it.
   */
  readonly identity?: Identity
  /** The last message of a step, unless it can wait: a transport that collects messages may send them now. It does not send this field. */
  readonly isLast?: boolean
  readonly message: Message
}

/** All messages between servers. */
export type Message =
  | RequestVote
  | Vote
  | Append
  | Appended
  | AppendRejected
  | Heartbeat
  | HeartbeatReply
  | ReadIndex
  | ReadIndexReply
  | InstallSnapshot
  | InstallSnapshotReply
  | TimeoutNow
  | StateFingerprint
  | Forward
  | Forwarded
  | ForwardRejected
  | RoundTrip
  | Full

/** A candidate asks for a vote (§5.2), or a pre-candidate for a pre-vote (thesis §9.6). */
export interface RequestVote {
  readonly type: 'requestVote'
  /** The term to win: the candidate's own, or with a pre-vote the one after it. */
  readonly term: Term
  /** Asks for a pre-vote, which changes neither term nor vote of the receiver. */
  readonly pre: boolean
  /** The leader transfers its leadership, so the receiver votes although it still has a leader (thesis §3.10). */
  readonly handedOver: boolean
  readonly lastIndex: Index
  readonly lastTerm: Term
}

/** The reply to {@link RequestVote}. */
export interface Vote {
  readonly type: 'vote'
  /** If granted, the term of the request. If refused, the voter's own term. */
  readonly term: Term
  readonly pre: boolean
  readonly granted: boolean
}

/** The leader's entries after an entry on which both logs must agree (§5.3). */
export interface Append {
  readonly type: 'append'
  readonly term: Term
  readonly prevIndex: Index
  readonly prevTerm: Term
  /** Consecutive entries from `prevIndex + 1` on. Empty to ask whether all earlier messages have arrived. */
  readonly batches: readonly Batch[]
  /** The leader's commit index. */
  readonly commit: Index
}

/** The sender has the leader's log up to `match` on disk. */
export interface Appended {
  readonly type: 'appended'
  readonly term: Term
  readonly match: Index
}

/** The sender's log has no entry `prevIndex` with the leader's term. */
export interface AppendRejected {
  readonly type: 'rejected'
  readonly term: Term
  /** From the append that was refused. The leader uses it to recognise old replies. */
  readonly prevIndex: Index
  /** The last index where the logs may still agree, and its term in the sender's log. */
  readonly hintIndex: Index
  readonly hintTerm: Term
}

/** Tells followers that the leader is alive (§5.2). */
export interface Heartbeat {
  readonly type: 'heartbeat'
  readonly term: Term
  /** The receiver may commit up to here. It has acknowledged this entry, in this term or before. */
  readonly commit: Index
  /**
   * Term of the entry at `commit`. The receiver stops with `DiskLost` if its log lacks that entry. 0 if the leader has
   * compacted the entry: then the receiver checks only that its log reaches so far, and commits nothing.
   */
  readonly commitTerm: Term
  /** Numbers the leader's heartbeats. A read waits until a quorum has answered a later one (thesis §6.4). */
  readonly round: number
}

/** The round of a heartbeat that only announces a commit. It needs no reply, and one does no harm. */
export const NO_ROUND = 0

export interface HeartbeatReply {
  readonly type: 'heartbeatReply'
  readonly term: Term
  readonly round: number
}

/** A follower asks the leader to confirm a read (thesis §6.4). */
export interface ReadIndex {
  readonly type: 'readIndex'
  readonly term: Term
  readonly ticket: number
}

/** The read with this ticket is linearizable when the receiver has applied `index`. */
export interface ReadIndexReply {
  readonly type: 'readIndexReply'
  readonly term: Term
  readonly ticket: number
  readonly index: Index
}

/** A chunk of the leader's snapshot, for a follower that needs entries which the leader has compacted (§7). */
export interface InstallSnapshot {
  readonly type: 'install'
  readonly term: Term
  /** The last entry that the snapshot covers, with its term and the members at that entry. */
  readonly index: Index
  readonly indexTerm: Term
  readonly members: Members
  readonly offset: number
  readonly bytes: Uint8Array
  readonly isLast: boolean
  /** With the last chunk: CRC-32 of the whole snapshot. Otherwise 0. */
  readonly checksum: number
}

/** The sender has `end` bytes of the snapshot, and waits for the next chunk. */
export interface InstallSnapshotReply {
  readonly type: 'installed'
  readonly term: Term
  readonly index: Index
  readonly end: number
}

/** The receiver has the whole log, and should campaign at once: the leader transfers its leadership (thesis §3.10). */
export interface TimeoutNow {
  readonly type: 'timeoutNow'
  readonly term: Term
}

/** The fingerprint of the leader's state after the entry at `index`. A follower with another one stops. */
export interface StateFingerprint {
  readonly type: 'fingerprint'
  readonly term: Term
  readonly index: Index
  /** 1 to 64 visible ASCII characters. */
  readonly value: string
}

/** A follower forwards a batch of proposals to its leader. */
export interface Forward {
  readonly type: 'forward'
  readonly term: Term
  /** Tells this incarnation of the sender from earlier ones. */
  readonly channel: number
  /** Numbers the sender's batches in this term, from 0 without a gap. */
  readonly sequence: number
  /** The oldest batch without a reply. The leader may forget its replies to earlier ones. At most `sequence`. */
  readonly lowest: number
  /** The batch has kind `request`, otherwise kind `command`. */
  readonly isRequest: boolean
  readonly count: number
  readonly bytes: Uint8Array
}

/** The batch is in the leader's log, from `index` on, in the term of this message. */
export interface Forwarded {
  readonly type: 'forwarded'
  readonly term: Term
  readonly channel: number
  readonly sequence: number
  readonly index: Index
}

/** The leader has refused the batch for good. Without a reason below, it is overloaded. */
export interface ForwardRejected {
  readonly type: 'declined'
  readonly term: Term
  readonly channel: number
  readonly sequence: number
  /** The leader's disk is full. */
  readonly isShortOfSpace: boolean
  /** The leader transfers its leadership. */
  readonly isLeaving: boolean
}

/** The round trip time that the leader has measured. Followers adapt their election timeouts to it. */
export interface RoundTrip {
  readonly type: 'roundTrip'
  readonly term: Term
  /** Few round trips take longer. Whole milliseconds. */
  readonly ms: number
}

/**
 * The sender is short of memory or of disk space. It repeats this with each reply to a heartbeat until that has changed. For the
 * leader's callers: the reducer itself refuses nothing because of it.
 */
export interface Full {
  readonly type: 'full'
  readonly term: Term
}
