import type { NodeId, Term } from '../../lib/protocol/types.ts'

/** Limits of an exploration. Within them it is exhaustive. */
export interface Bounds {
  /** Number of servers, 1 to 4. Their names are a, b, c and d. */
  readonly nodes: number
  /** Highest term for which servers campaign. */
  readonly terms: Term
  /** Number of proposed commands, besides the empty entry of each leader. */
  readonly entries: number
  /** Number of crashes. Each server restarts. */
  readonly crashes: number
  /** Maximum number of messages in flight. Beyond it, some are lost, in every possible choice. */
  readonly messages: number
  /** Number of messages that arrive twice. */
  readonly duplicates: number
  /** Heartbeats per leader and term. Each read allows two more. */
  readonly heartbeats: number
  /** Number of reads, each at any server. */
  readonly reads: number
  /** Maximum number of events in one turn. */
  readonly turn: 1 | 2
  /**
   * Whether servers may have heard from their leader recently when they receive a vote request (thesis
   * §4.2.3).
   */
  readonly sticky: boolean
  /** Whether servers use pre-vote (thesis §9.6). */
  readonly preVote: boolean
  /** Whether servers have the option of that name. */
  readonly shortcuts: boolean
  /** Batches in one append: with 1, entries can arrive in parts. */
  readonly batchesPerAppend: 1 | 2
  /** Contents of the disks at the start. Default: empty. */
  readonly disks?: Readonly<Record<NodeId, StartingDisk>>
}

/** The term and vote on a disk, and the terms of its entries, which are all empty. */
export interface StartingDisk {
  readonly term: Term
  readonly vote?: NodeId
  readonly log: readonly Term[]
}

export const bounded = (bounds: Partial<Bounds>): Bounds => ({
  nodes: 3,
  terms: 1,
  entries: 0,
  crashes: 0,
  messages: 3,
  duplicates: 0,
  heartbeats: 0,
  reads: 0,
  turn: 1,
  sticky: false,
  preVote: true,
  shortcuts: false,
  batchesPerAppend: 2,
  ...bounds,
})

export const namesOf = ({ nodes }: Bounds): readonly NodeId[] =>
  ['a', 'b', 'c', 'd'].slice(0, nodes)
