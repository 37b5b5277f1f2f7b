import type { NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import { isMajority } from '../support/majority.ts'
import type { CheckerFactory } from '../observation.ts'
import { receivedMessages } from '../support/received.ts'

interface Memory {
  /** The last term in which it was a candidate. */
  campaigned: Term
  /** Servers that granted a pre-vote for each term, even to an earlier incarnation. */
  preVotes: Map<Term, Set<NodeId>>
}

/**
 * A server raises its term only after a majority granted it a pre-vote (thesis §9.6), or if the leader
 * transfers the leadership to it (§3.10).
 */
export const preVoteRequired: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<Memory>(() => ({ campaigned: 0, preVotes: new Map() }))
  return {
    name: 'pre-vote required',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id, life: incarnation, step } = seen
      const { role, term, config, members } = step.state
      const memory = memories.of(id, incarnation)
      const { preVotes } = memory
      let isTransferred = false
      for (const { from, message } of receivedMessages(step)) {
        isTransferred ||= message.type === 'timeoutNow' && message.term + 1 === term
        if (message.type !== 'vote' || !message.pre || !message.granted) continue
        preVotes.set(message.term, (preVotes.get(message.term) ?? new Set()).add(from))
      }
      if (role.type !== 'candidate' || term === memory.campaigned) return
      memory.campaigned = term
      const hasConsented = (voter: NodeId): boolean =>
        voter === id || preVotes.get(term)?.has(voter) === true
      const isConsented = isMajority(members, hasConsented)
      const voters = [...new Set([...members.voters, ...members.outgoing])]
      const yes = voters.filter(hasConsented)
      for (const past of preVotes.keys()) if (past <= term) preVotes.delete(past)
      const isAlone = voters.every((voter) => voter === id)
      if (!config.preVote || isAlone || isTransferred || isConsented) return
      violate(
        `${id} raised its term to ${term} with pre-votes of ${yes.length} of ${voters.length}`,
      )
    },
  }
}
