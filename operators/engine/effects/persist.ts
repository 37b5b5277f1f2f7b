import { map, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'
import type { DiskEvent, DiskRequest } from '../../../lib/protocol/storage.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { emitEach } from '../../../lib/support/emitEach.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/**
 * Sends the disk requests of each step to the storage, and turns its answers into events. Except for notices, the first
 * event is the loaded log.
 *
 * ```
 * steps      --------s---t---u---     t saves nothing
 * storage    --L-------s---------u     takes its time
 * persist    --L-------s---------u
 * ```
 *
 * Errors with the storage. Completes when the storage has acknowledged everything after the last step.
 */
export function persist(
  storage: Storage,
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  return (steps) =>
    steps.pipe(
      requests,
      storage,
      map((event) => stamp(event, scheduler.now())),
    )
}

/** Names the fields of the frequent event: V8 gives each `{ ...event, at }` a new shape, which slows all its readers. */
const stamp = (event: DiskEvent, at: Millis): Event =>
  event.type === 'saved'
    ? { type: 'saved', sequence: event.sequence, term: event.term, at }
    : { ...event, at }

const requests = emitEach<Step, DiskRequest>(({ save, disk }, output) => {
  if (save !== undefined) output.next(save)
  for (const request of disk) output.next(request)
})
