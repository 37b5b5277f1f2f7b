import type { State } from '../../../../lib/protocol/state.ts'
import type { Index, Members, NodeId } from '../../../../lib/protocol/types.ts'
import { termIn } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory, Observation } from '../observation.ts'
import { LogConfigurations } from '../support/logConfigurations.ts'

/**
 * Majorities of successive configurations overlap, because voters change by way of a joint configuration
 * (§6). A leader writes a configuration only after the previous one and an entry of its own term are
 * committed.
 */
export const overlappingMajorities: CheckerFactory = (violate) => {
  const read = new LogConfigurations()
  const memories = new PerIncarnation<{ last: Index }>(() => ({ last: -1 }))

  const check = (id: NodeId, state: State, before: Members, now: Members): void => {
    const { log, term, commitIndex } = state
    if (!hasOverlap(before, now)) {
      violate(
        `${id} has the voters ${formatVoters(now)} after ${formatVoters(before)}: their majorities may not overlap`,
      )
    }
    if (state.role.type !== 'leader' || termIn(log, now.index) !== term) return
    if (before.index > commitIndex) {
      violate(
        `${id} wrote configuration ${now.index} while configuration ${before.index} is uncommitted`,
      )
    }
    // A log is compacted only up to a committed entry, so a missing one is committed.
    if ((termIn(log, commitIndex) ?? term) !== term) {
      violate(`${id} wrote configuration ${now.index} before it committed an entry of term ${term}`)
    }
  }
  const onStep = ({
    id,
    life: incarnation,
    step,
  }: Extract<Observation, { type: 'step' }>): void => {
    const { state } = step
    if (!state.disk.isLoaded) return
    const memory = memories.of(id, incarnation)
    const all = read.of(id, incarnation, state)
    const last = all.at(-1)!.index
    if (last === memory.last) return
    if (last > memory.last) {
      all.forEach((now, i) => {
        const before = all[i - 1]
        if (before !== undefined && now.index > memory.last) check(id, state, before, now)
      })
    }
    memory.last = last
  }
  return {
    name: 'overlapping majorities',
    observe: (seen) => {
      if (seen.type === 'step') onStep(seen)
    },
  }
}

function hasOverlap(before: Members, { voters, outgoing }: Members): boolean {
  if (before.voters.length === 0) return true // it joins, and does not know the founders
  if (isSame(voters, before.voters))
    return outgoing.length === 0 || isSame(outgoing, before.outgoing)
  return before.outgoing.length === 0 && isSame(outgoing, before.voters)
}

const isSame = (some: readonly NodeId[], others: readonly NodeId[]): boolean =>
  some.join(' ') === others.join(' ')

const formatVoters = ({ voters, outgoing }: Members): string =>
  outgoing.length === 0 ? voters.join(' ') : `${outgoing.join(' ')} with ${voters.join(' ')}`
