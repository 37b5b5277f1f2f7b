import type { DiskState, State } from '../../../../lib/protocol/state.ts'
import type { NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory, Observation } from '../observation.ts'

type Indexes = Pick<State, 'term' | 'commitIndex' | 'appliedIndex'> & {
  readonly disk: Pick<DiskState, 'isLoaded'>
}

/**
 * Term, commit index and applied index never decrease within an incarnation, and applied ≤ committed ≤ last
 * index. The term on disk never decreases unless the disk was wiped.
 */
export const monotonicIndexes: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<{ marks: Indexes }>(() => ({
    marks: { term: 0, commitIndex: 0, appliedIndex: 0, disk: { isLoaded: false } },
  }))
  const durable = new Map<NodeId, Term>()

  const onDurable = ({ id, term }: Extract<Observation, { type: 'durable' }>): void => {
    const before = durable.get(id) ?? 0
    if (term < before) violate(`the term on the disk of ${id} fell from ${before} to ${term}`)
    durable.set(id, term)
  }

  const onStep = ({
    id,
    life: incarnation,
    step,
  }: Extract<Observation, { type: 'step' }>): void => {
    const known = memories.of(id, incarnation)
    const { marks: before } = known
    const { state: now } = step
    const fell = decreasedIndex(before, now)
    if (fell !== undefined)
      violate(`the ${fell} of ${id} fell from ${before[fell]} to ${now[fell]}`)
    const beyond = describeOutOfBounds(now)
    if (beyond !== undefined) violate(`${id} ${beyond}`)
    const saved = durable.get(id) ?? 0
    if (now.disk.isLoaded && !before.disk.isLoaded && now.term < saved) {
      violate(`${id} started in term ${now.term}, but its disk has term ${saved}`)
    }
    known.marks = now
  }

  return {
    name: 'monotonic indexes',
    observe: (seen) => {
      if (seen.type === 'wiped') durable.delete(seen.id)
      if (seen.type === 'durable') onDurable(seen)
      if (seen.type === 'step') onStep(seen)
    },
  }
}

function decreasedIndex(
  before: Indexes,
  now: Indexes,
): 'term' | 'commitIndex' | 'appliedIndex' | undefined {
  if (now.term < before.term) return 'term'
  if (now.commitIndex < before.commitIndex) return 'commitIndex'
  return now.appliedIndex < before.appliedIndex ? 'appliedIndex' : undefined
}

function describeOutOfBounds({ appliedIndex, commitIndex, log, term }: State): string | undefined {
  if (appliedIndex > commitIndex) {
    return `applied entry ${appliedIndex}, beyond its commit index ${commitIndex}`
  }
  if (commitIndex > log.lastIndex) {
    return `committed entry ${commitIndex}, beyond its last entry ${log.lastIndex}`
  }
  return log.lastTerm > term ? `has an entry of term ${log.lastTerm} in term ${term}` : undefined
}
