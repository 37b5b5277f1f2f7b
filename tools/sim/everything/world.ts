import type { Index, NodeId } from '../../../lib/types.ts'
import type { RequestId } from '../../../operators/types/node.ts'
import type { Command, Rules } from './books.ts'

/** What lies outside of a cluster, and so outlasts a restore. */
export interface World {
  readonly rules: Rules
  /** The release that a starting server gets. */
  release: number
  /** The number of commands so far. */
  orders: number
  /** The saved index of each server's projection. */
  readonly projections: Map<NodeId, Index>
  /** Commands with an id of the caller's own, which it may send again at any time. */
  readonly requests: { readonly command: Command; readonly request: RequestId }[]
}
