import { hasSameFindings } from '../../holds.ts'
import type { Event } from '../../events.ts'
import { leaderOf, type State } from '../../state.ts'
import type { Step } from '../../turn.ts'

/**
 * Is this one of the usual steps, which move entries, reads and heartbeats under the same leader? Whoever follows the
 * leader, the members, the identity, differences or restores can skip it.
 */
export function isRoutine(before: State, { state, restore, events }: Step): boolean {
  const leader = leaderOf(state)
  return (
    leader !== undefined &&
    leader === leaderOf(before) &&
    state.term === before.term &&
    state.members === before.members &&
    state.cluster === before.cluster &&
    hasSameFindings(state, before) &&
    restore === undefined &&
    !events.some(isCovering)
  )
}

/** Does the machine report entries that it has not applied one by one: from a snapshot, or from its database? */
export const isCovering = (
  event: Event,
): event is Extract<Event, { type: 'pieceRestored' | 'applied' }> =>
  event.type === 'pieceRestored'
    ? event.isLast
    : event.type === 'applied' && event.batches[0]?.isCovered === true
