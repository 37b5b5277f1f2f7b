import { map, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { alarm } from './alarm.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/** Followers learn of a commit after this delay at most, even if no new entries tell them. */
const COMMIT_DELAY_MS = 2

/**
 * Emits `heartbeatTimeout` every `interval` ms while this server leads (§5.2), and soon after a commit that the
 * followers have not heard of.
 *
 * ```
 * steps         f---l---------l---------f-----
 * heartbeats    ---------x---------x----------     an interval after the last heartbeat
 * ```
 *
 * Completes and errors with the steps.
 */
export function heartbeats(
  interval: number,
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  return (steps) =>
    steps.pipe(
      alarm(({ state: { role } }) => {
        if (role.type !== 'leader' || role.progress.length === 1) return undefined
        const next = role.lastHeartbeat + interval
        return role.commitUnsentSince === undefined
          ? next
          : Math.min(next, role.commitUnsentSince + COMMIT_DELAY_MS)
      }, scheduler),
      map((at) => ({ type: 'heartbeatTimeout', at })),
    )
}
