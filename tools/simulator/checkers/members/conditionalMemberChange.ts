import type { Index } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** A server refuses a membership change that expects another configuration than the current one. */
export const conditionalMemberChange: CheckerFactory = (violate) => {
  const memories = new PerIncarnation<{ index: Index }>(() => ({ index: 0 }))
  return {
    name: 'conditional member change',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { id, step } = seen
      const memory = memories.of(id, seen.life)
      for (const event of step.events) {
        if (event.type !== 'changeWanted' || event.plan.expected === undefined) continue
        const { ticket, plan } = event
        const isRefused = step.answers.some(
          (answer) => answer.type === 'unchanged' && answer.ticket === ticket,
        )
        if (plan.expected === memory.index || isRefused) continue
        violate(
          `${id} accepted a change that expects configuration ${plan.expected}, but has configuration ${memory.index}`,
        )
      }
      memory.index = step.state.members.index
    },
  }
}
