import type { Index, Millis, NodeId } from '../protocol/types.ts'

/** The result of `node.verify()`. */
export interface Verification {
  /** The entry after which the states were compared. */
  readonly index: Index
  /** Every server has answered, and all have the same state. */
  readonly isEqual: boolean
  /** Servers with equal states, the largest group first. */
  readonly groups: readonly (readonly NodeId[])[]
  /** Servers without a hash: they are down or slow, or their machine gave none. */
  readonly missing: readonly NodeId[]
}

/** Options of `node.repair()`. */
export interface RepairOptions {
  /** The server whose state this one takes: any other member but a witness. Default: one whose state most voters have. */
  readonly from?: NodeId
  /** The repair fails after this many milliseconds without a chunk of that state. Default: 30,000. */
  readonly timeout?: Millis
}

/** Options of `node.upgrade()`. */
export interface UpgradeOptions {
  /** Milliseconds to wait for the voters, and then for the commit of the entry. Default: the option `proposeTimeout`. */
  readonly timeout?: Millis
  /** Waits for no voter but the leader. **One that lacks the code stops with `UnknownVersion`.** Default: `false`. */
  readonly force?: boolean
}
