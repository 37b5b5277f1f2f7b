import type { SchedulerLike } from 'rxjs'
import type { ClusterWith } from 'rxraft/testing'
import type { Library, machineOf, Node } from './machine.ts'
import type { Program } from './program.ts'
import type { Recorder } from './recorder.ts'

/** What the steps of one run share. */
export interface Context extends Omit<ReturnType<typeof machineOf>, 'machine'> {
  readonly library: Library
  readonly program: Program
  readonly servers: ClusterWith<Node>
  readonly scheduler: SchedulerLike
  readonly recorder: Recorder
}
