export type { Administration } from './members/adminWorkload.ts'
export { chaos, chaosSchedule, scheduled, survivable, type ChaosOptions } from './faults/chaos.ts'
export { VirtualClock } from './time/virtualClock.ts'
export type { EarlierCluster } from './disk/earlierCluster.ts'
export type {
  TargetLeader,
  ClockFault,
  DiskFault,
  Fault,
  FaultEvent,
  FaultKind,
  NetworkFault,
  ProcessFault,
} from './faults/faults.ts'
export type { Violation } from './recorder.ts'
export { shrink } from './shrink.ts'
export { simulate, type Faults, type Report, type Simulation } from './simulate.ts'
export type { Command, StoreOptions } from './workload/store.ts'
export type { FaultType } from './faults/randomFault.ts'
export type { Workload } from './workload/workload.ts'
