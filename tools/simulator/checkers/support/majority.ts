import type { Members, NodeId } from '../../../../lib/protocol/types.ts'

/** The voters, and during a membership change also the outgoing ones (§6). */
type Voters = Pick<Members, 'voters' | 'outgoing'>

/** The highest value that a majority of the voters has reached, and also a majority of the outgoing ones. */
export function reachedByMost(
  { voters, outgoing }: Voters,
  valueOf: (id: NodeId) => number,
): number {
  const reached = reachedByHalf(voters.map(valueOf))
  return outgoing.length === 0 ? reached : Math.min(reached, reachedByHalf(outgoing.map(valueOf)))
}

/** Whether a condition holds for a majority of the voters, and also of the outgoing ones. */
export const isMajority = (electorate: Voters, holds: (id: NodeId) => boolean): boolean =>
  reachedByMost(electorate, (id) => (holds(id) ? 1 : 0)) === 1

function reachedByHalf(values: readonly number[]): number {
  const sorted = [...values].sort((one, other) => one - other)
  return sorted[Math.ceil(sorted.length / 2) - 1] ?? 0
}
