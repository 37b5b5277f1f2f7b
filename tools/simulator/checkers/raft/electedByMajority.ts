import type { Envelope } from '../../../../lib/protocol/messages.ts'
import type { NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import { isMajority } from '../support/majority.ts'
import type { CheckerFactory, Observation } from '../observation.ts'

/**
 * A leader has the votes of a majority in its term. Each vote is on the voter's disk (§5.2), or the voter's
 * disk has a later term, so that it cannot vote again.
 */
export const electedByMajority: CheckerFactory = (violate) => {
  const ballots = new Map<string, Set<NodeId>>()
  const terms = new Map<NodeId, Term>()
  const memories = new PerIncarnation<{ led: Term }>(() => ({ led: -1 }))

  const count = (voter: NodeId, term: Term, candidate: NodeId): void => {
    const key = ballot(term, candidate)
    const votes = ballots.get(key) ?? new Set()
    ballots.set(key, votes.add(voter))
  }

  const countVotesOfOldTerms = ({ id, step }: Extract<Observation, { type: 'step' }>): void => {
    for (const { to, message } of step.send.filter(isVote)) {
      if ((terms.get(id) ?? 0) > message.term) count(id, message.term, to)
    }
  }

  const checkLeader = ({
    id,
    life: incarnation,
    step,
  }: Extract<Observation, { type: 'step' }>): void => {
    const { role, term, members } = step.state
    const known = memories.of(id, incarnation)
    if (role.type !== 'leader' || known.led === term) return
    known.led = term
    const votes = ballots.get(ballot(term, id))
    const hasVoted = (voter: NodeId): boolean => votes?.has(voter) === true
    if (isMajority(members, hasVoted)) return
    const voters = [...new Set([...members.voters, ...members.outgoing])]
    violate(
      `${id} leads term ${term} with ${voters.filter(hasVoted).length} of ${voters.length} votes`,
    )
  }

  return {
    name: 'elected by majority',
    observe: (seen) => {
      if (seen.type === 'durable') {
        terms.set(seen.id, seen.term)
        if (seen.vote !== undefined) count(seen.id, seen.term, seen.vote)
      }
      if (seen.type !== 'step') return
      countVotesOfOldTerms(seen)
      checkLeader(seen)
    },
  }
}

const isVote = ({ message }: Envelope): boolean =>
  message.type === 'vote' && !message.pre && message.granted

const ballot = (term: Term, candidate: NodeId): string => `${term} ${candidate}`
