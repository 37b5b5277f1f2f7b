export { replicaInMemory } from './inMemory.ts'
export { leaveInSteps } from './leaveInSteps.ts'
export type {
  LeaveOptions,
  ReplicaCalls,
  ReplicaFor,
  ReplicaNode,
  ReplicaOf,
  ReplicaStatus,
} from './node.ts'
export type { Discover, DurableReplicaOptions, ReplicaOptions } from './options.ts'
export { reloadableReplica } from './reloadableReplica.ts'
export { checkReplicaOptions, replica } from './replica.ts'
export type { Waiting } from './rules/waiting.ts'
