import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, SnapshotMeta, Millis, NodeId, Term } from '../../../lib/protocol/types.ts'

/**
 * An event in a cluster, as an outside observer sees it: what servers decide, what their disks have, what
 * clients request and receive. `at` is in virtual milliseconds and never goes back.
 */
export type Observation =
  /** A server starts. `life` counts its incarnations from 1; each restart begins a new one. */
  | { readonly type: 'started'; readonly at: Millis; readonly id: NodeId; readonly life: number }
  /** A server crashed, or failed with `error`. */
  | {
      readonly type: 'stopped'
      readonly at: Millis
      readonly id: NodeId
      readonly life: number
      readonly error?: unknown
    }
  /** A server processed a batch of events. */
  | {
      readonly type: 'step'
      readonly at: Millis
      readonly id: NodeId
      readonly life: number
      readonly step: Step
    }
  | DiskState
  /**
   * Content of a server's state machine after the entries through `index`. Reported when the machine restores
   * a snapshot.
   */
  | {
      readonly type: 'state'
      readonly at: Millis
      readonly id: NodeId
      readonly life: number
      readonly index: Index
      readonly contents: ReadonlyMap<string, string>
    }
  /** A fault erased the disk, or lost writes that it had acknowledged. */
  | { readonly type: 'wiped'; readonly at: Millis; readonly id: NodeId }
  | {
      readonly type: 'invoked'
      readonly at: Millis
      readonly client: number
      readonly operation: number
      readonly request: Request
    }
  | {
      readonly type: 'returned'
      readonly at: Millis
      readonly client: number
      readonly operation: number
      readonly response: Response
    }
  /** All faults have ended. */
  | { readonly type: 'healed'; readonly at: Millis }
  | { readonly type: 'ended'; readonly at: Millis }

/** Content of a disk, as a restart would find it. Reported after each write that became durable or was lost. */
export interface DiskState {
  readonly type: 'durable'
  readonly at: Millis
  readonly id: NodeId
  readonly term: Term
  readonly vote: NodeId | undefined
  readonly lastIndex: Index
  /** The newest complete snapshot. It covers all entries up to its index. */
  readonly snapshot: Snapshot | undefined
  /** Term of the entry at `index`; `undefined` if there is none. */
  termAt(index: Index): Term | undefined
}

export interface Snapshot {
  readonly mark: SnapshotMeta
  readonly bytes: Uint8Array
}

/** How old the value of a get may be. Default: not at all. */
export interface Bound {
  /**
   * The value includes everything that was acknowledged this many ms earlier, by the clock of the server that
   * responds.
   */
  readonly within?: Millis
  /** The value includes all entries up to this index. */
  readonly atLeast?: Index
}

/**
 * A client's request to the store. A key has a string, or no value at first. `cas` sets `value` if the key
 * has `expected`. `append` adds `value` to the end of the string.
 */
export type Request =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | ({ readonly type: 'get'; readonly key: string } & Bound)
  | {
      readonly type: 'cas'
      readonly key: string
      readonly expected: string | undefined
      readonly value: string
    }
  | { readonly type: 'append'; readonly key: string; readonly value: string }

export type Response =
  /** `value` is the result of a get; `swapped` tells whether a cas changed the key. */
  | {
      readonly type: 'ok'
      readonly value?: string | undefined
      readonly swapped?: boolean
      /** For a get with a bound: the value includes everything that was acknowledged before this time. */
      readonly asOf?: Millis
    }
  /** The request had no effect and will have none. */
  | { readonly type: 'failed' }
  /** The request may have had an effect, or may have one later. */
  | { readonly type: 'unknown' }

/** Watches a run and reports violations of one rule. */
export interface Checker {
  readonly name: string
  observe(observation: Observation): void
}

/** Creates a checker, which calls `violate` with one sentence for each violation. */
export type CheckerFactory = (violate: (message: string) => void) => Checker
