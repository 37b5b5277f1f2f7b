import type { Session } from '../protocol/requests/sessions.ts'
import type { Index, MembershipChange, NodeId, Term } from '../protocol/types.ts'
import type { RepairOptions, UpgradeOptions, Verification } from './comparison.ts'
import type { ProposeOptions, QueryOptions } from './node.ts'
import type { ResumeOptions } from './streams.ts'

/** Options of `node.read`. */
export interface ReadOptions extends QueryOptions {
  /** Aborting rejects the promise with the reason of the signal. Default: none. */
  readonly signal?: AbortSignal
}

/** The result of a command, and its position in the log. */
export interface ProposalResult<R> {
  readonly index: Index
  readonly term: Term
  readonly result: R
}

/** The cold calls of a node as promises. Each begins at once, and rejects with the errors of its Observable. */
export interface NodePromises<C, R> {
  /** Like `apply`, but with the position in the log. It takes a request id, and a follower needs the option `forward`. */
  propose(command: C, options?: ProposeOptions): Promise<ProposalResult<R>>
  /** Waits like `read`, and resolves with the index that this server has applied by then. */
  readIndex(options?: QueryOptions): Promise<Index>
  /** Opens a client session. */
  session(): Promise<Session>
  /** Takes a snapshot, and resolves with the last index that it covers. */
  snapshot(): Promise<Index>
  /** Changes the members, and resolves with the index of the new configuration. Works on the leader. */
  change(plan: MembershipChange): Promise<Index>
  /** Transfers the leadership, and resolves with the new leader. Works on the leader. */
  transfer(to?: NodeId): Promise<NodeId>
  /** Switches all servers to a version of the machine, and resolves with the version in force. */
  upgrade(version?: number, options?: UpgradeOptions): Promise<number>
  /** Keeps servers of earlier releases of rxraft out for good. */
  seal(level?: number): Promise<void>
  /** Compares the whole states of all servers. */
  verify(options?: Pick<ProposeOptions, 'timeout'>): Promise<Verification>
  /** **Replaces the state of this server** with that of another one. */
  repair(options?: RepairOptions): Promise<Index>
  /** Lets a consumer go on that is paused or behind. */
  resumeConsumer(name: string, options?: ResumeOptions): Promise<void>
  /** Removes the position of a consumer that is out of use. Works on the leader. */
  forgetConsumer(name: string): Promise<void>
}

/** What each node has beside `RaftNode`. Your own implementations and mocks of `RaftNode` need none of it. */
export interface AwaitableCalls<C, R, Q, A> {
  /**
   * Asks the state machine, and resolves with its result. Rejects as `query` errors, or with the reason of the signal.
   *
   * @group Everyday
   */
  read(query: Q, options?: ReadOptions): Promise<A>
  /**
   * Each other cold call with one answer, as a promise: `await node.promises.upgrade()`.
   *
   * @group Operating
   */
  readonly promises: NodePromises<C, R>
}
