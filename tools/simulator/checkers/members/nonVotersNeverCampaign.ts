import type { CheckerFactory } from '../observation.ts'
import { LogConfigurations } from '../support/logConfigurations.ts'

/**
 * A server without a vote never campaigns or leads (§6). That holds for learners, for servers that were never
 * added, and for removed ones once they know that their removal is committed.
 */
export const nonVotersNeverCampaign: CheckerFactory = (violate) => {
  const read = new LogConfigurations()
  return {
    name: 'non-voters never campaign',
    observe: (seen) => {
      if (seen.type !== 'step' || seen.step.state.role.type === 'follower') return
      const { id } = seen
      const { state } = seen.step
      const all = read.of(id, seen.life, state)
      const settled = all.findLastIndex(({ index }) => index <= state.commitIndex)
      const open = all.slice(Math.max(0, settled))
      if (open.some(({ voters, outgoing }) => voters.includes(id) || outgoing.includes(id))) return
      violate(`${id} is a ${state.role.type} in term ${state.term} without a vote`)
    },
  }
}
