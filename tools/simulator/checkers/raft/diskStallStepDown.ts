import type { Index, Millis } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** A save that the disk has not acknowledged. */
interface PendingSave {
  readonly sequence: number
  readonly at: Millis
  /** Index of its first entry; `Infinity` if it has none. */
  readonly first: Index
}

/** A leader whose disk hangs steps down after `diskStall`, if the other servers can commit without it. */
export const diskStallStepDown: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<{ asked: PendingSave[] }>(() => ({ asked: [] }))
  return {
    name: 'step down on disk stall',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id, step } = seen
      const { save, state, at } = step
      const memory = memories.of(id, seen.life)
      for (const event of step.events) {
        if (event.type !== 'saved') continue
        memory.asked = memory.asked.filter(({ sequence }) => sequence > event.sequence)
      }
      if (save !== undefined) {
        memory.asked.push({
          sequence: save.sequence,
          at,
          first: save.batches[0]?.index ?? Infinity,
        })
      }
      const [oldest] = memory.asked
      if (state.role.type !== 'leader' || oldest === undefined) return
      if (at - oldest.at < state.config.diskStall) return
      if (memory.asked.every(({ first }) => first > state.commitIndex)) return
      violate(
        `${id} still leads term ${state.term}, ${Math.round(at - oldest.at)} ms after its disk stalled`,
      )
    },
  }
}
