import { type Progress, type RoundTripEstimate, type SentHeartbeat } from '../../progress.ts'
import { isVoter, type LeaderState, type State } from '../../state.ts'
import type { Millis } from '../../types.ts'

/**
 * Adapts election timeouts to the network. The leader measures one heartbeat at a time to each follower, and reports the round trip
 * time with each heartbeat. Only the time until a follower campaigns depends on it. Votes, leases and `checkQuorum` use the
 * configured timeouts (docs/operate/leadership.md).
 */

/** Updates the estimate with a measurement, as TCP does (RFC 6298). */
export const addSample = (trip: RoundTripEstimate | undefined, ms: Millis): RoundTripEstimate =>
  trip === undefined
    ? { mean: ms, deviation: ms / 2 }
    : {
        mean: trip.mean + (ms - trip.mean) / 8,
        deviation: trip.deviation + (Math.abs(ms - trip.mean) - trip.deviation) / 4,
      }

/** A follower's reply ends the measurement of a heartbeat. If a reply is lost, the next one ends it. */
export function sampleRoundTrip(
  { timedHeartbeat, roundTrip }: Progress,
  round: number,
  at: Millis,
  longest: Millis,
): Partial<Progress> {
  if (timedHeartbeat === undefined || round < timedHeartbeat.round) return {}
  return {
    timedHeartbeat: undefined,
    roundTrip: addSample(roundTrip, Math.min(at - timedHeartbeat.at, longest)),
  }
}

/** The heartbeat to measure: the one under way, or else the new one. */
export const timing = (
  { config }: State,
  follower: Progress,
  heartbeat: SentHeartbeat,
): SentHeartbeat | undefined =>
  config.isAdaptive ? (follower.timedHeartbeat ?? heartbeat) : undefined

/** A time, in whole ms, that few round trips to the slowest voter exceed. `undefined` before the first measurement. */
export function roundTripBound(
  state: State,
  { progress }: LeaderState,
  at: Millis,
): Millis | undefined {
  const { config } = state
  if (!config.isAdaptive) return undefined
  const trips = progress
    .filter(({ id, contact }) => isVoter(state, id) && at - contact < config.electionTimeoutMax)
    .flatMap(({ roundTrip }) =>
      roundTrip === undefined ? [] : [roundTrip.mean + 4 * roundTrip.deviation],
    )
  return trips.length === 0 ? undefined : Math.ceil(Math.max(...trips))
}

/**
 * The shortest election timeout of a follower: `given` until the leader reports a round trip time. It leaves time for one lost and
 * one late heartbeat. An election takes two round trips between followers, each at most twice as long as one to the leader.
 */
export function minElectionTimeout(
  { role, config }: State,
  heartbeat: Millis,
  given: Millis,
): Millis {
  if (role.type !== 'follower' || role.roundTrip === undefined) return given
  return Math.min(given, Math.max(config.electionTimeoutMin, 2 * heartbeat + 4 * role.roundTrip))
}
