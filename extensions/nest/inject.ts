import { Inject } from '@nestjs/common'

/** The token of the node, for `app.get` and for the `inject` of a factory. */
export const RAFT_NODE = 'rxraft:node'

/** The token of the node's `Coordinator`, for `app.get` and for the `inject` of a factory. */
export const RAFT_COORDINATOR = 'rxraft:coordinator'

/**
 * Injects this process's replica. It runs already, but may still wait for its peers.
 *
 * ```ts
 * constructor(@InjectNode() private readonly node: ReplicaOf<typeof machine>) {}
 * ```
 */
export const InjectNode = (): PropertyDecorator & ParameterDecorator => Inject(RAFT_NODE)

/** Injects the `Coordinator` of the node: its queues, locks, limits and shared values. */
export const InjectCoordinator = (): PropertyDecorator & ParameterDecorator =>
  Inject(RAFT_COORDINATOR)
