import {
  distinctUntilChanged,
  EMPTY,
  interval,
  map,
  pipe,
  switchMap,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'
import { mayBeRemoved } from '../../../lib/protocol/additions/cluster/removal.ts'
import type { Step } from '../../../lib/protocol/turn.ts'

/** Emits `membershipTimeout` each second while this server has no leader, and may have been removed. */
export const membershipTimer = (scheduler: SchedulerLike): OperatorFunction<Step, Event> =>
  pipe(
    map(({ state }) => mayBeRemoved(state)),
    distinctUntilChanged(),
    switchMap((isUnsure) => (isUnsure ? interval(1_000, scheduler) : EMPTY)),
    map(() => ({ type: 'membershipTimeout', at: scheduler.now() })),
  )
