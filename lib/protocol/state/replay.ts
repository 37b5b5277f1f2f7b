import type { Index, Millis, NodeId, Position, Term } from '../types.ts'
import type { Manifest } from './manifest.ts'

/** What a server knows while it checks its replay (`comparison/replay.ts`). */
export interface Replay {
  /** From the bookmark, until the replay has passed it. */
  readonly past: Past | undefined
  /** From the bookmark, until it is compared. The machine gets no later entry before that. */
  readonly hash: HashAt | undefined
  /** The same, if the replay has missed it. It stays in the bookmark, so that the old code passes and this code warns again. */
  readonly missedHash?: HashAt | undefined
  /** Where the storage is, for errors. */
  readonly directory?: string | undefined
  /** Failures that wait for the peers' word, in the order of the log. */
  readonly doubts: readonly Doubt[]
  /** The machine has run the entries up to here. */
  readonly lastRun: Index
  /** The latest word of each peer. */
  readonly words: ReadonlyMap<NodeId, Word>
  /** The time for answers counts from here. */
  readonly since: Millis
  readonly askedAt: Millis
  /** Peers that have let that time pass once. */
  readonly absent: readonly NodeId[]
  /** Until the voters have had their word on this server's state. */
  readonly start?: StartCheck | undefined
  /** A part without `since` that a voter lacked at this start (`comparison/newParts.ts`). */
  readonly unguardedPart?: string | undefined
  /** The latest thing that the operator should hear. */
  readonly warning?: { readonly code: string; readonly message: string }
}

/** What a server knows while it compares its state with those of the voters (`comparison/startCheck.ts`). */
export interface StartCheck {
  /** It has started with an empty log. */
  readonly isNew: boolean
  /** When it had caught up. */
  readonly begunAt?: Millis
  readonly askedAt: Millis
  /** The machine takes a manifest at a check after this entry. */
  readonly after?: Index
  readonly own?: ManifestAt
  readonly opinions: ReadonlyMap<NodeId, Opinion>
}

/** What follows from the latest report of a voter. */
export interface Opinion {
  /** Only a server that has passed its own start counts. */
  readonly isServing: boolean
  /** What the comparison of running servers would find. */
  readonly conflict: string | undefined
  readonly manifest: Manifest | undefined
}

export interface ManifestAt {
  readonly index: Index
  readonly manifest: Manifest
}

/** A command that has failed in a replay, and of which this server has no saved failure. */
export interface Doubt extends Position {
  /** The `type` of the command, if it has one. */
  readonly type: string | undefined
  readonly cause: unknown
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

export interface Word {
  /** The peer's machine has run the entries up to here. */
  readonly lastRun: Index
  readonly pasts: readonly Past[]
}

/** The hash of a reducer's state after an entry. */
export interface HashAt extends Position {
  /** Release 0.4 has only this. */
  readonly value: string
  readonly manifest?: Manifest | undefined
}

/** How far a server has reported results. Its storage keeps this as JSON: do not rename the fields. */
export interface Bookmark extends Position {
  readonly cluster: string | undefined
  readonly server: NodeId
  /** The last failure that it has saved. A storage that lacks this one keeps none. */
  readonly lastFailed: Index
  /** These contain all failures that it has not saved. */
  readonly unsaved: readonly Range[]
  /** From an orderly stop of release 0.4. */
  readonly hash?: HashAt | undefined
  /** The same with a manifest, in a field that 0.4 ignores. */
  readonly stopped?: HashAt | undefined
}

export const NO_REPLAY: Replay = {
  past: undefined,
  hash: undefined,
  doubts: [],
  lastRun: 0,
  words: new Map(),
  since: 0,
  askedAt: -Infinity,
  absent: [],
}

/** Whether the state may still prove to be wrong. Until then the server does not catch up, and takes no snapshot. */
export const isUnchecked = (replay: Replay): boolean =>
  replay.start !== undefined || isReplayUnchecked(replay)

/** The same without the comparison with the voters, which comes last. */
export const isReplayUnchecked = ({ past, hash, doubts }: Replay): boolean =>
  past !== undefined || hash !== undefined || doubts.length > 0
