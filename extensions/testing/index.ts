import type { CheckerFactory } from './checkers/index.ts'
import type { FaultType, TargetLeader } from './simulation/index.ts'

export { checkers, linearizable } from './checkers/index.ts'
export type {
  Checker,
  CheckerFactory,
  Observation,
  Operation,
  Request,
  Response,
  Verdict,
} from './checkers/index.ts'
export { cluster, type Cluster, type ClusterWith, type Failure } from './cluster.ts'
export type { ClusterOptions, MachinePerStart, SizedOptions } from './clusterOptions.ts'
export type { JestTestFunction, TestFunction } from './laws/law.ts'
export { machineLaws } from './laws/machine/machineLaws.ts'
export type { MachineSamples } from './laws/machine/replica.ts'
export type { StorageModule } from './laws/storage/otherProcess.ts'
export { storageLaws } from './laws/storage/storageLaws.ts'
export { transportLaws } from './laws/transport/transportLaws.ts'
export { expectLeader } from './marbles/expectLeader.ts'
export { expectStream } from './marbles/expectStream.ts'
export { cuts, network } from './marbles/network.ts'
export { slowDisks } from './marbles/slowDisks.ts'
export { productionCluster } from './productionCluster.ts'
export { seeded } from './seeded.ts'
export * from './simulation/index.ts'

/** @deprecated Use `CheckerFactory`. */
export type MakeChecker = CheckerFactory
/** @deprecated Use `TargetLeader`. */
export type Aim = TargetLeader
/** @deprecated Use `FaultType`. */
export type Trouble = FaultType
