import type { NodeId, Term } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory } from '../observation.ts'

/** At most one leader is elected in a term (§5.2, Election Safety), over all incarnations. */
export const electionSafety: CheckerFactory = (violate) => {
  const leaders = new Map<Term, { readonly id: NodeId; readonly incarnation: number }>()
  return {
    name: 'election safety',
    observe: (seen) => {
      if (seen.type !== 'step' || seen.step.state.role.type !== 'leader') return
      const { id, life: incarnation } = seen
      const { term } = seen.step.state
      const known = leaders.get(term)
      if (known === undefined) leaders.set(term, { id, incarnation })
      else if (known.id !== id || known.incarnation !== incarnation) {
        violate(
          `${known.id} in incarnation ${known.incarnation} and ${id} in incarnation ${incarnation} both led term ${term}`,
        )
      }
    },
  }
}
