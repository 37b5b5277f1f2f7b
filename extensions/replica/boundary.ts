import type { RaftNode } from 'rxraft'
import { boundaryOf, type BoundaryRow, type BoundaryRows } from 'rxraft/internal'
import { checkNames } from './checks.ts'
import type { ReplicaCalls, ReplicaNode } from './node.ts'

type AnyReplica = ReplicaNode<never, never>
type OwnMembers = ReplicaCalls & Pick<AnyReplica, 'ready' | 'trace$' | 'removed$'>

const HOT: BoundaryRow = { kind: 'stream', isHot: true }

/** One row for each member that a replica adds to its node, or replaces. */
export const REPLICA_ROWS: BoundaryRows<OwnMembers> = {
  ready: { kind: 'promise', hasOptions: true },
  resize: { kind: 'promise', takes: 1 },
  leave: { kind: 'promise', hasOptions: true, refuses: 'never' },
  status$: { ...HOT, copies: 'changes' },
  waiting$: { ...HOT, copies: 'value' },
  isReady$: HOT,
  trace$: HOT,
  removed$: HOT,
}

/** Adds the members of a replica to its node. */
export function withBoundary<C, R, Q, A, S>(
  node: RaftNode<C, R, Q, A, S>,
  members: OwnMembers,
): ReplicaNode<C, R, Q, A, S> {
  const boundary = boundaryOf(node)!
  const check = (method: string, options: object | undefined): void =>
    checkNames(method as 'node.ready' | 'node.leave', options)
  return { ...node, ...boundary.guard({ name: 'node', checkNames: check }, REPLICA_ROWS, members) }
}
