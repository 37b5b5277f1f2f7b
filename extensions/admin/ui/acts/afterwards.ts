import { formatWord } from '../../overview/view/format.ts'
import { spareServersOf } from '../../overview/view/health.ts'
import type { ClusterView, MarbleView, QuorumView } from '../../overview/view.ts'

/** The cluster after a membership change. */
export interface Afterwards extends Omit<QuorumView, 'caption'> {
  readonly spareServers: number
  /** Such as `Then there is no server to spare.` */
  readonly summary: string
}

export const votersOf = ({ health: { quorum } }: ClusterView): readonly MarbleView[] => [
  ...quorum.needed,
  ...quorum.others,
]

/** Members change only while entries can be committed. */
export const canCommit = ({ leader, health }: ClusterView): boolean =>
  leader !== undefined && (health.level !== 'outage' || health.isOnlyFull === true)

export const without = (view: ClusterView, id: string): Afterwards =>
  withVoters(votersOf(view).filter((voter) => voter.id !== id))

/** A server gets its vote only when it has caught up, so it counts as good. */
export const withVoter = (view: ClusterView, id: string, isWitness = false): Afterwards =>
  withVoters([
    ...votersOf(view).filter((voter) => voter.id !== id),
    { id, isWitness, isLeader: false, isGood: true },
  ])

function withVoters(voters: readonly MarbleView[]): Afterwards {
  const sorted = [...voters].sort((a, b) => Number(b.isGood) - Number(a.isGood))
  const majority = Math.floor(voters.length / 2) + 1
  const isComplete = sorted[majority - 1]?.isGood ?? false
  const spareServers = spareServersOf(
    voters.map(({ id, isGood, isWitness }) => ({
      id,
      isGood,
      role: isWitness ? 'witness' : 'voter',
    })),
  )
  const count = formatWord(spareServers)
  const spare = spareServers > 1 ? `are ${count} servers` : `is ${count} server`
  return {
    needed: sorted.slice(0, majority),
    others: sorted.slice(majority),
    isComplete,
    spareServers,
    summary: isComplete ? `Then there ${spare} to spare.` : 'Then no majority is in step.',
  }
}
