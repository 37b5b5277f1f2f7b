import type { Millis, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { electionBackoff } from '../../../../operators/engine/effects/backoff.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import { reachedByMost } from '../support/majority.ts'
import type { CheckerFactory } from '../observation.ts'
import { receivedMessages } from '../support/received.ts'

interface Leadership {
  term: Term
  /** How long this leader has been awake, by its own clock. Pauses do not count. */
  awake: Millis
  last: Millis
  /** Value of `awake` when each voter's last message arrived. */
  readonly lastReceived: Map<NodeId, Millis>
}

/**
 * A leader steps down if no majority responds (thesis §6.2), after twice the longest election timeout at the
 * latest. Failed elections lengthen that by the backoff of its timers.
 * A pause or a clock jump counts for no more than the interval between two heartbeats.
 */
export const checkQuorum: CheckerFactory = (violate) => {
  const memories = new PerIncarnation(() => ({
    leadership: undefined as Leadership | undefined,
    backoff: electionBackoff(),
  }))
  return {
    name: 'check quorum',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id, step } = seen
      const { role, term, config, members } = step.state
      const memory = memories.of(id, seen.life)
      const backoff = memory.backoff(step.state)
      if (role.type !== 'leader' || !config.checkQuorum) {
        memory.leadership = undefined
        return
      }
      if (memory.leadership?.term !== term) {
        memory.leadership = { term, awake: 0, last: step.at, lastReceived: new Map() }
      }
      const { leadership } = memory
      leadership.awake += Math.min(step.at - leadership.last, config.electionTimeoutMin / 2)
      leadership.last = step.at
      const { awake, lastReceived } = leadership
      for (const { from, message } of receivedMessages(step)) {
        if (message.term === term) lastReceived.set(from, awake)
      }
      // A new voter counts as heard from when it is added.
      const since = (voter: NodeId): Millis => {
        if (!lastReceived.has(voter)) lastReceived.set(voter, awake)
        return lastReceived.get(voter)!
      }
      const elapsed =
        awake - reachedByMost(members, (voter) => (voter === id ? awake : since(voter)))
      if (elapsed <= (1 + backoff) * config.electionTimeoutMax + (config.grace ?? 0)) return
      violate(
        `${id} still leads term ${term}, ${Math.round(elapsed)} ms after a majority responded`,
      )
    },
  }
}
