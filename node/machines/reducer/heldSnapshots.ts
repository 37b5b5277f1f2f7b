import { map, pipe, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { RaftError } from '../../../lib/protocol/errors.ts'
import type { Event } from '../../../lib/protocol/events.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { snapshots, type Snapshots } from '../../../operators/engine/effects/snapshots.ts'
import type { HeldStates } from '../../memory/heldStates.ts'

/** The effect `snapshots`, where each capture counts as a reader of an old state, and hurries once commands wait for it. */
export function heldSnapshots(
  application: Required<Snapshots>,
  held: HeldStates,
  scheduler: SchedulerLike,
  check: () => RaftError | undefined,
): OperatorFunction<Step, Event> {
  const machine: Snapshots = {
    capture() {
      const capture = application.capture()
      const release = held.hold()
      return { ...capture, close: () => (release(), capture.close()) }
    },
    restore: application.restore,
    finishRestore: () => application.finishRestore(),
    forget: application.forget,
  }
  return pipe(
    snapshots(machine, scheduler, check),
    map((it): Event => (it.type === 'captured' && held.isUrgent ? { ...it, isUrgent: true } : it)),
  )
}
