import type { Index, Millis, NodeId } from './types.ts'

/** What a leader knows about one follower (§5.3: nextIndex and matchIndex). */
export interface Progress {
  readonly id: NodeId
  /** The last entry that the follower has on disk, and that equals the leader's. */
  readonly match: Index
  /**
   * The highest committed index that the follower had acknowledged when `match` was last lowered, in this term or before. It never
   * falls: a follower without that entry has lost data.
   */
  readonly ackedCommit: Index
  /** The next index to send. */
  readonly next: Index
  /** The leader still looks for the last entry where the logs agree, with one message at a time. */
  readonly probing: boolean
  readonly inflight: readonly Inflight[]
  /** The commit index of the last message sent. */
  readonly sentCommit: Index
  /** The follower can count a quorum of itself and the leader (`earlyCommits.ts`). */
  readonly counts: boolean
  /** The last entry that the leader has acknowledged to the follower, which may have committed it. */
  readonly sharedMatch: Index
  /** The follower's last report of a stuck disk (`stuckDisk.ts`). */
  readonly stuck: { readonly round: number; readonly saved: Index } | undefined
  /** When the leader last received a message from the follower. */
  readonly contact: Millis
  /** The last heartbeat that the follower answered. */
  readonly round: number
  /** The snapshot on its way to the follower, because the leader has compacted the entries that it needs. */
  readonly snapshotSend: SnapshotSend | undefined
  /** The heartbeat whose round trip time is being measured. */
  readonly timedHeartbeat: SentHeartbeat | undefined
  readonly roundTrip: RoundTripEstimate | undefined
  /** The follower is short of memory or of disk space, unless it does not repeat that until then. 0 if it has space. */
  readonly fullUntil: Millis
}

export interface SnapshotSend {
  readonly index: Index
  /** Bytes that the follower has. */
  readonly offset: number
  /** The last heartbeat before `at`. `undefined` makes the leader begin again at `offset`. */
  readonly round: number | undefined
  /** Since when the leader waits for the follower to write the chunk at `offset`. */
  readonly at: Millis
  /** Chunks on their way, oldest first. */
  readonly inflight: readonly SentChunk[]
  /** The disk reads the next chunk. */
  readonly isReading: boolean
  /** How many chunks may be on their way (`snapshots/window.ts`). */
  readonly window: number
  /** Bytes of chunks that the follower keeps while its disk is busy. 0 until it says so. */
  readonly offeredBytes: number
  /** The chunk at `offset` may have been sent before, so its reply says nothing about the link. */
  readonly mayBeRepeat: boolean
  /** The shortest time from sending a chunk to its reply. */
  readonly shortestTrip: Millis
}

interface SentChunk {
  readonly offset: number
  readonly end: number
  readonly isLast: boolean
  readonly at: Millis
}

export interface Inflight {
  readonly last: Index
  readonly bytes: number
}

/** The progress with a change. Copies field by field, because this runs for each message. */
export const patchProgress = (progress: Progress, change: Partial<Progress>): Progress =>
  Object.assign(copyProgress(progress), change)

const copyProgress = (progress: Progress): Progress => ({
  id: progress.id,
  match: progress.match,
  ackedCommit: progress.ackedCommit,
  next: progress.next,
  probing: progress.probing,
  inflight: progress.inflight,
  sentCommit: progress.sentCommit,
  counts: progress.counts,
  sharedMatch: progress.sharedMatch,
  stuck: progress.stuck,
  contact: progress.contact,
  round: progress.round,
  snapshotSend: progress.snapshotSend,
  timedHeartbeat: progress.timedHeartbeat,
  roundTrip: progress.roundTrip,
  fullUntil: progress.fullUntil,
})

/** The progress of a follower from which the leader has received nothing yet. */
export const initialProgress = (
  id: NodeId,
  next: Index,
  at: Millis,
  ackedCommit = 0,
): Progress => ({
  id,
  match: 0,
  ackedCommit,
  next,
  probing: true,
  inflight: [],
  sentCommit: 0,
  counts: false,
  sharedMatch: 0,
  stuck: undefined,
  contact: at,
  round: 0,
  snapshotSend: undefined,
  timedHeartbeat: undefined,
  roundTrip: undefined,
  fullUntil: 0,
})

/** The last committed entry that a follower has ever acknowledged, even if `match` is lower at present. */
export const ackedCommitOf = ({ match, ackedCommit }: Progress, commitIndex: Index): Index =>
  Math.max(ackedCommit, Math.min(match, commitIndex))

export interface SentHeartbeat {
  readonly round: number
  readonly at: Millis
}

/** The mean of the measured round trip times, and their mean deviation (RFC 6298). */
export interface RoundTripEstimate {
  readonly mean: Millis
  readonly deviation: Millis
}
