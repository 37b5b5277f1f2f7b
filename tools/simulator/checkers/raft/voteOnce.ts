import type { Envelope } from '../../../../lib/protocol/messages.ts'
import type { Ballot, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory, Observation } from '../observation.ts'

/**
 * A server votes for at most one candidate in a term (§5.2). Checked for its state within an incarnation, and
 * for its disk and messages over all incarnations. A wiped disk starts anew.
 */
export const voteOnce: CheckerFactory = (violate) => {
  const votes = new Map<NodeId, Map<Term, NodeId>>()
  const memories = new PerIncarnation<{ ballot: Ballot }>(() => ({
    ballot: { term: 0, vote: undefined },
  }))

  const recordVote = (id: NodeId, term: Term, candidate: NodeId, where: string): void => {
    const own = votes.get(id) ?? new Map<Term, NodeId>()
    votes.set(id, own)
    const known = own.get(term) ?? candidate
    own.set(term, known)
    if (known === candidate) return
    violate(`${id} voted for ${known} and ${where} for ${candidate} in term ${term}`)
  }

  const onDurable = ({ id, term, vote }: Extract<Observation, { type: 'durable' }>): void => {
    if (vote !== undefined) return recordVote(id, term, vote, 'on its disk')
    const known = votes.get(id)?.get(term)
    if (known === undefined) return
    violate(`the disk of ${id} lost the vote for ${known} in term ${term}`)
  }

  const onStep = ({
    id,
    life: incarnation,
    step,
  }: Extract<Observation, { type: 'step' }>): void => {
    const { term, vote } = step.state
    const memory = memories.of(id, incarnation)
    const { ballot } = memory
    if (ballot.term === term && ballot.vote !== undefined && ballot.vote !== vote) {
      violate(`${id} changed its vote from ${ballot.vote} to ${vote ?? 'nobody'} in term ${term}`)
    }
    memory.ballot = step.state
    for (const envelope of step.send) {
      const candidate = candidateOf(envelope)
      if (candidate !== undefined) recordVote(id, envelope.message.term, candidate, 'in a message')
    }
  }

  return {
    name: 'vote once',
    observe: (seen) => {
      if (seen.type === 'wiped') votes.delete(seen.id)
      if (seen.type === 'durable') onDurable(seen)
      if (seen.type === 'step') onStep(seen)
    },
  }
}

/** The candidate that the sender has voted for. A candidate that requests votes has voted for itself. */
function candidateOf({ from, to, message }: Envelope): NodeId | undefined {
  if (message.type === 'vote' && !message.pre && message.granted) return to
  return message.type === 'requestVote' && !message.pre ? from : undefined
}
