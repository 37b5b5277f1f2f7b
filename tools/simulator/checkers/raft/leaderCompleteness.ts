import type { Log } from '../../../../lib/protocol/log.ts'
import type { Index, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { termIn, visitLog } from '../support/entries.ts'
import type { CheckerFactory } from '../observation.ts'

/** A leader, with its log at the time of its election. */
interface Elected {
  readonly id: NodeId
  readonly term: Term
  readonly log: Log
}

/** An entry, and the earliest term in which the checker saw it committed. */
interface Committed {
  readonly term: Term
  readonly during: Term
}

/**
 * The leaders of all later terms have every committed entry (§5.4, Leader Completeness). Checked twice: the
 * log of a new leader for all committed entries, and each newly committed entry in the logs of later leaders.
 * Entries before the start of a log are covered by a snapshot.
 */
export const leaderCompleteness: CheckerFactory = (violate) => {
  const committed: Committed[] = [{ term: 0, during: 0 }]
  const leaders: Elected[] = []
  const terms = new Set<Term>()

  const elect = (leader: Elected): void => {
    leaders.push(leader)
    terms.add(leader.term)
    const missing = committed.findIndex(
      ({ term, during }, index) => during < leader.term && lacks(leader, index, term),
    )
    if (missing >= 0) report(leader, missing, committed[missing]!)
  }
  const commit = (index: Index, entry: Committed): void => {
    committed[index] = entry
    const later = leaders.find(
      (leader) => leader.term > entry.during && lacks(leader, index, entry.term),
    )
    if (later !== undefined) report(later, index, entry)
  }
  const report = ({ id, term: leads }: Elected, index: Index, { term, during }: Committed): void =>
    violate(
      `${id}, leader of term ${leads}, lacks entry ${index}@${term}, committed in term ${during}`,
    )

  return {
    name: 'leader completeness',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id } = seen
      const { role, term, log, commitIndex } = seen.step.state
      if (role.type === 'leader' && !terms.has(term)) {
        elect({ id, term, log })
      }
      if (commitIndex < committed.length) return
      visitLog(log, committed.length, commitIndex, (index, entryTerm) => {
        if (index === committed.length) commit(index, { term: entryTerm, during: term })
      })
    },
  }
}

const lacks = ({ log }: Elected, index: Index, term: Term): boolean =>
  index >= log.base.index && termIn(log, index) !== term
