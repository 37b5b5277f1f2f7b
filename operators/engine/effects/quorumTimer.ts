import { map, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/events.ts'
import { quorumContact } from '../../../lib/state.ts'
import type { Step } from '../../../lib/turn.ts'
import { alarm } from './alarm.ts'
import { monotonicScheduler } from '../../support/monotonic.ts'

/**
 * Emits `quorumTimeout` when a leader has heard no quorum for the longest election timeout (thesis §6.2). It then steps
 * down, so that its clients look for another leader.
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
  return (steps) =>
    steps.pipe(
      alarm(({ state }) => {
        const { role, config } = state
        if (role.type !== 'leader' || !config.checkQuorum) return undefined
        const lastContact = quorumContact(state, role)
        return lastContact === Infinity ? undefined : lastContact + config.electionTimeoutMax
      }, scheduler),
      map((at) => ({ type: 'quorumTimeout', at })),
    )
}
