import { isWitnessMajorityPossible } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import type { Members, NodeId, MembershipChange } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'

/** Probability that a run has witnesses. */
const WITNESS_PROBABILITY = 0.35

/** Probability that an additional server is a witness, in such a run. */
const SPARE_WITNESS_PROBABILITY = 0.3

/**
 * Chooses the servers that are witnesses in all incarnations, because a server cannot change that. Takes
 * `wanted` of the initial members, or a random number, and some of the additional servers.
 */
export function drawWitnesses(
  seed: number,
  initialMembers: readonly NodeId[],
  spares: readonly NodeId[],
  wanted?: number,
): ReadonlySet<NodeId> {
  const chance = new Prng(seed, 'witnesses')
  const most = Math.floor(initialMembers.length / 2)
  const isOn = chance.is(WITNESS_PROBABILITY)
  const count = wanted ?? (isOn ? chance.whole(0, most) : 0)
  if (wanted === 0 || (wanted === undefined && !isOn)) return new Set()
  const chosen = chance.shuffle(initialMembers).slice(0, count)
  return new Set([...chosen, ...spares.filter(() => chance.is(SPARE_WITNESS_PROBABILITY))])
}

/** Names each witness of a change as a witness. */
export function withValidRoles(
  change: MembershipChange,
  witnesses: ReadonlySet<NodeId>,
): MembershipChange {
  const { voters = [], learners = [], ...rest } = change
  const isFull = (id: NodeId): boolean => !witnesses.has(id)
  const witnessIds = [...voters, ...learners].filter((id) => witnesses.has(id))
  if (witnessIds.length === 0) return change
  return {
    ...rest,
    voters: voters.filter(isFull),
    learners: learners.filter(isFull),
    witnesses: witnessIds,
  }
}

/** A change that has to be refused: it changes the type of a server, or makes witnesses a majority. */
export function invalidWitnessChange(
  chance: Prng,
  { index: expected, voters, witnesses }: Members,
): MembershipChange | undefined {
  const full = voters.filter((id) => !witnesses.includes(id))
  const own = voters.filter((id) => witnesses.includes(id))
  // Set `expected`: with other members the change could be valid.
  if (own.length > 0 && chance.is(0.3)) return { expected, voters: [chance.pick(own)] }
  if (own.length > 0 && chance.is(0.3)) return { expected, learners: [chance.pick(own)] }
  // Remove a server as well, so that the change is not empty.
  const [turned, leaver] = chance.shuffle(full)
  if (leaver !== undefined && chance.is(0.5)) {
    return { expected, witnesses: [turned!], remove: [leaver] }
  }
  return own.length > 0 ? { expected, remove: full } : undefined
}

/** Whether each majority includes a full server that is not `isLost`. */
export const hasFullServerInMajorities = (
  voters: readonly NodeId[],
  witnesses: ReadonlySet<NodeId>,
  isLost: (id: NodeId) => boolean,
): boolean =>
  !isWitnessMajorityPossible(
    voters.length,
    voters.filter((id) => witnesses.has(id) || isLost(id)).length,
  )
