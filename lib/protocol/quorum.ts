import type { Members, NodeId } from './types.ts'

/**
 * The highest value that a quorum has reached. For match indexes, this is the index to commit (§5.3). For times of contact, it is
 * the last contact with a quorum. In a joint configuration, a majority of the old voters and one of the new must have reached it
 * (§6).
 */
export function reachedByQuorum(
  { voters, outgoing }: Members,
  valueOf: (id: NodeId) => number,
): number {
  const reached = reachedByMajority(voters, valueOf)
  return outgoing.length === 0 ? reached : Math.min(reached, reachedByMajority(outgoing, valueOf))
}

function reachedByMajority(voters: readonly NodeId[], valueOf: (id: NodeId) => number): number {
  // Runs several times a turn. For a few voters, this is faster than sorting, and `map` would convert its array for times.
  const values: number[] = []
  for (const id of voters) values.push(valueOf(id))
  let reached = -Infinity
  for (const value of values) if (value > reached && isOfMajority(value, values)) reached = value
  return reached
}

function isOfMajority(value: number, values: readonly number[]): boolean {
  let count = 0
  for (const other of values) if (other >= value) count++
  return 2 * count > values.length
}

/** Are the voters for which `holds` is true a quorum (§5.2, §6)? */
export function isQuorum(members: Members, holds: (id: NodeId) => boolean): boolean {
  return reachedByQuorum(members, (id) => (holds(id) ? 1 : 0)) === 1
}
