import { map, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'
import { quorumContact } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { alarm } from './alarm.ts'
import { electionBackoff } from './backoff.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/**
 * Emits `quorumTimeout` when a leader has heard no quorum for the longest election timeout (thesis §6.2). It then steps
 * down, so that its clients look for another leader. A node with the default `electionTimeout` waits longer, as its
 * followers do.
 *
 * ```
 * steps          l--l--l------------f---     a quorum is heard three times, then no more
 * quorumTimer    ------------x----------
 * ```
 *
 * Completes and errors with the steps.
 */
export function quorumTimer(
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  return (steps) => {
    const backoff = electionBackoff()
    return steps.pipe(
      alarm(({ state }) => {
        const { role, config } = state
        const timeout = backoff(state) * config.electionTimeoutMax + (config.grace ?? 0)
        if (role.type !== 'leader' || !config.checkQuorum) return undefined
        const lastContact = quorumContact(state, role)
        return lastContact === Infinity ? undefined : lastContact + timeout
      }, scheduler),
      map((at) => ({ type: 'quorumTimeout', at })),
    )
  }
}
