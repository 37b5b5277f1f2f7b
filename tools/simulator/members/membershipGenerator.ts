import { nextConfiguration } from '../../../lib/protocol/members.ts'
import type { Members, NodeId, MembershipChange } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'

/** Largest number of voters. */
const MAX_VOTERS = 7

/** Servers that a membership change can involve. */
export interface Candidates {
  /** Servers that can be added. Those that were never members come first. */
  readonly available: readonly NodeId[]
  /** Members whose disks cannot be read, and which should be replaced. */
  readonly broken: readonly NodeId[]
}

/** Draws a random membership change. Some are refused, and some make no sense. */
export function randomChange(
  chance: Prng,
  members: Members,
  candidates: Candidates,
): MembershipChange {
  const change = randomTarget(chance, members, candidates)
  const { voters } = nextConfiguration(members, change)
  const isTooMuch = voters.length > MAX_VOTERS || (voters.length === 0 && !chance.is(0.1))
  return isTooMuch ? {} : { ...change, ...randomExpected(chance, members) }
}

function randomTarget(
  chance: Prng,
  members: Members,
  { available, broken }: Candidates,
): MembershipChange {
  const { voters, learners } = members
  const [added, ...others] = available
  const removed = broken.length > 0 && chance.is(0.7) ? chance.pick(broken) : chance.pick(voters)
  const dice = chance.next()
  if (dice < 0.15 && added !== undefined) return { voters: [added] }
  if (dice < 0.25 && added !== undefined) return { learners: [added] }
  if (dice < 0.35 && learners.length > 0) return { voters: [chance.pick(learners)] }
  if (dice < 0.42 && learners.length > 0) return { remove: [chance.pick(learners)] }
  if (dice < 0.5) return { learners: [removed] }
  if (dice < 0.62) return { remove: [removed] }
  if (dice < 0.82 && added !== undefined) return { voters: [added], remove: [removed] }
  if (dice < 0.9 && added !== undefined) {
    return {
      voters: available.slice(0, chance.whole(1, available.length)),
      remove: randomSubset(chance, voters),
    }
  }
  if (dice < 0.95) return { voters: others, learners: randomSubset(chance, voters) }
  return { remove: randomSubset(chance, voters) }
}

const randomSubset = (chance: Prng, ids: readonly NodeId[]): readonly NodeId[] =>
  chance.shuffle(ids).slice(0, chance.whole(1, ids.length))

/** Most changes do not set `expected`. Of the rest, some have the current index and some an older one. */
function randomExpected(chance: Prng, { index }: Members): Pick<MembershipChange, 'expected'> {
  const dice = chance.next()
  if (dice < 0.6) return {}
  return { expected: dice < 0.85 ? index : Math.max(0, index - chance.whole(1, 20)) }
}
