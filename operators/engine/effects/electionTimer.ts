import { map, type OperatorFunction, type SchedulerLike } from 'rxjs'
import { needsElectionTimer } from '../../../lib/protocol/election.ts'
import type { Event } from '../../../lib/protocol/events.ts'
import { graceOfLeader } from '../../../lib/protocol/additions/timeouts/grace.ts'
import { isOutranked } from '../../../lib/protocol/members.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { minElectionTimeout } from '../../../lib/protocol/additions/timeouts/roundTrips.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { alarm } from './alarm.ts'
import { electionBackoff } from './backoff.ts'
import { ballotDelay } from './ballotDelay.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/**
 * Emits `electionTimeout` when a server that does not lead has heard no leader for an election timeout (§5.2).
 *
 * The timeout is drawn between the two bounds in ms, again for every term and after every election, so that two servers
 * seldom campaign at once. A server with a lower priority than another voter waits longer, by the difference of the
 * bounds. With adaptive timeouts, both bounds shrink alike. A node with the default `electionTimeout` adds a grace for a
 * silent leader and the time that disks take for votes. It lengthens both bounds after failed elections.
 *
 * ```
 * steps            f--f--f-------------c----l---     the leader is heard three times, then no more
 * electionTimer    -------------x--------------      one timeout after the last f; none while leading
 * ```
 *
 * Completes and errors with the steps.
 */
export function electionTimer(
  bounds: readonly [min: number, max: number],
  random: () => number,
  heartbeat: Millis,
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  const [min, max] = bounds
  return (steps) => {
    let term = -1
    let share = 0
    const backoff = electionBackoff()
    const delayOf = ballotDelay()
    const draw = (): void => {
      share = random()
    }
    return steps.pipe(
      alarm((step) => {
        const { state, at } = step
        const factor = backoff(state)
        const diskDelay = delayOf(step)
        // A server with a stalled disk needs no timer: the answer of the disk is a step, which comes here again.
        if (!state.disk.isLoaded || diskDelay === Infinity || !needsElectionTimer(state, at))
          return undefined
        if (state.term !== term) draw()
        term = state.term
        const shortest = factor * minElectionTimeout(state, heartbeat, min)
        const range = (max - min) * (shortest / min)
        // So a server with the highest priority always campaigns first.
        const priorityDelay = isOutranked(state.members, state.config.id) ? range : 0
        const delay = diskDelay + graceOfLeader(state)
        return state.lastContact + (shortest + share * range) + priorityDelay + delay
      }, scheduler),
      map((at) => {
        draw()
        return { type: 'electionTimeout', at }
      }),
    )
  }
}
