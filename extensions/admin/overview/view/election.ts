import type { ElectionView } from '../view.ts'
import { formatTaken, shortId } from './format.ts'
import type { MemberState, Situation } from './members.ts'

/** The votes of the candidate with the highest term, while one can win. */
export function electionOf({
  leader,
  voters,
  majority,
  hasMajority,
  now,
}: Situation): ElectionView | undefined {
  const [campaign] = voters
    .flatMap(({ id, history }) => (history.campaign ? [{ ...history.campaign, id }] : []))
    .sort((a, b) => b.term - a.term || a.at - b.at)
  if (leader !== undefined || !hasMajority || campaign === undefined) return undefined
  const { id: candidate, term, at } = campaign
  const votes = new Map(Object.entries(campaign.votes))
  const voteOf = ({ id, isAnswering }: MemberState): string => {
    if (id === candidate) return 'yes, for itself'
    if (votes.has(id)) return votes.get(id) ? 'yes' : 'no'
    return isAnswering ? `asked ${formatTaken(now - at)} ago` : 'no answer'
  }
  return {
    at,
    term,
    candidate,
    text: `${shortId(candidate)} asks for votes in term ${term}`,
    headline: `Votes for term ${term}`,
    detail: `${shortId(candidate)} leads as soon as ${majority} of ${voters.length} have voted for it.`,
    votes: [...voters]
      .sort((a, b) => Number(b.id === candidate) - Number(a.id === candidate))
      .map((voter) => ({ id: voter.id, isGranted: votes.get(voter.id), text: voteOf(voter) })),
    needed: majority,
  }
}
