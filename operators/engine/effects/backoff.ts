import type { State } from '../../../lib/protocol/state.ts'
import type { Term } from '../../../lib/protocol/types.ts'

/** A split vote or two happen by chance. More show that an election takes longer than its timeout. */
const ORDINARY_ELECTIONS = 2

/** Enough for saves that take as long as `diskStall`. */
const MAX_FACTOR = 32

/**
 * Returns a function that sees each state, and returns the factor for its timeouts. The factor doubles with each further
 * term that has no working leader. It counts changes of the term, which voters see too, and not their size.
 */
export function electionBackoff(): (state: State) => number {
  let term: Term | undefined
  let elections = 0
  return (state) => {
    if (state.config.backsOff !== true || !state.disk.isLoaded) return 1
    if (term !== undefined && state.term !== term) elections++
    term = state.term
    if (hasWorkingLeader(state)) elections = 0
    if (elections <= ORDINARY_ELECTIONS) return 1
    return Math.min(2 ** (elections - ORDINARY_ELECTIONS), MAX_FACTOR)
  }
}

/** The first replies to a new leader take as long as its votes did. */
const hasWorkingLeader = ({ role, commitIndex }: State): boolean =>
  role.type === 'leader'
    ? commitIndex >= role.noopIndex
    : role.type === 'follower' && role.leader !== undefined
