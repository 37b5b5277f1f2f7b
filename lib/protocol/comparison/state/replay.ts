import type { Index, Millis, NodeId, Position, Term } from '../../types.ts'
import type { Manifest, Mismatch } from './manifest.ts'

/** What a server knows while it checks its replay (`comparison/replay.ts`). */
export interface Replay {
  /** From the bookmark, until the replay has passed it. */
  readonly past?: Past | undefined
  /** From the bookmark, until it is compared. The machine gets no later entry before that. */
  readonly hash?: HashAt | undefined
  /** The replay has missed that digest, or the sum. The server stops, unless a voter that serves has its new state. */
  readonly missed?: { readonly hash?: HashAt; readonly mismatch: Mismatch } | undefined
  /** From the bookmark of a database, whose driver compares it. */
  readonly sum?: SumAt | undefined
  /** Where the storage is, for errors. */
  readonly directory?: string | undefined
  /** Failures that wait for the peers' reports, in the order of the log. */
  readonly doubts: readonly Doubt[]
  /** The machine has run the entries up to here. */
  readonly lastRun: Index
  /** Peers that have let the time for an answer pass once. */
  readonly absent: readonly NodeId[]
  /** Until the voters have voted on this server's state. */
  readonly start?: StartCheck | undefined
  /** The last `acceptLossUpTo` of an earlier start, or 0. Absent without a bookmark. */
  readonly accepted?: Index
  /** The types of the commands whose loss that option has named in this start. */
  readonly lostTypes?: readonly Doubt['type'][]
  /** The latest thing that the operator should hear. */
  readonly warning?: { readonly code: string; readonly message: string }
}

/** What a server knows while it compares its state with those of the voters (`comparison/startCheck.ts`). */
export interface StartCheck {
  /** It has started with an empty log. */
  readonly isNew: boolean
  /** It has no state of its own yet, so it may take that of a voter (`comparison/newcomer.ts`). */
  readonly isEmpty: boolean
  readonly isCopying?: boolean
  /** The machine takes a manifest at a check after this entry. */
  readonly after?: Index
  /** Once it has caught up: the voters that have answered since, and what running servers would find in their reports. */
  readonly conflicts?: ReadonlyMap<NodeId, string | undefined>
  /** For each voter that owes an answer: when this server first asked for it. */
  readonly unansweredSince?: ReadonlyMap<NodeId, Millis>
}

export interface Check {
  readonly index: Index
  /** Absent while the machine takes it. */
  readonly manifest?: Manifest
}

/** A command that has failed in a replay, and of which this server has no saved failure. */
export interface Doubt extends Position {
  /** The `type` of the command, if it has one. */
  readonly type: string | undefined
  readonly cause: unknown
  /** The code has no handler for it. */
  readonly isLacking?: boolean
}

/** The first and the last of some entries. */
export type Range = readonly [first: Index, last: Index]

/** No command after `after` and up to `index` has failed, except those in `others`. Notes contain these fields: do not rename them. */
export interface Past {
  readonly after: Index
  readonly index: Index
  /** Entries of a later term are not meant. */
  readonly term?: Term
  /** Ascending by their first entry. */
  readonly others: readonly Range[]
}

/** The digest of a reducer's state after an entry. */
export interface HashAt extends Position {
  readonly manifest: Manifest
}

/** The sum of a database's changes after an entry, and where it begins. */
export type SumAt = readonly [index: Index, since: Index, sum: number]

/** How far a server has reported results. Its storage keeps this as JSON: do not rename the fields. */
export interface Bookmark extends Position {
  readonly cluster: string | undefined
  readonly server: NodeId
  /** The last failure that it has saved. A storage that lacks this one keeps none. */
  readonly lastFailed: Index
  /** These contain all failures that it has not saved. */
  readonly unsaved: readonly Range[]
  readonly accepted?: Index | undefined
  /** The latest digest up to `index`. */
  readonly digest?: HashAt | undefined
  /** In its place, from an orderly stop of an earlier release. */
  readonly stopped?: HashAt | undefined
  /** What a database had when its last results left. */
  readonly sum?: SumAt | undefined
}

export const NO_REPLAY: Replay = { doubts: [], lastRun: 0, absent: [] }

/** Whether the state may still prove to be wrong. Until then the server does not catch up, and takes no snapshot. */
export const isUnchecked = (replay: Replay): boolean =>
  replay.start !== undefined || isReplayUnchecked(replay)

/** The same without the comparison with the voters, which comes last. */
export const isReplayUnchecked = ({ past, hash, doubts }: Replay): boolean =>
  past !== undefined || hash !== undefined || doubts.length > 0
