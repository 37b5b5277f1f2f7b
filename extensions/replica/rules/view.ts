import type { Index, Members, Millis, NodeId, Position, State } from 'rxraft'
import { isCaughtUp, isReady } from 'rxraft/internal'

/** What the rules need of the engine's state. */
export interface View {
  /** `undefined` until it is confirmed. */
  readonly identity: string | undefined
  readonly leader: NodeId | undefined
  readonly members: Members
  /** The configuration is committed, and no change is under way. */
  readonly isSettled: boolean
  readonly isCaughtUp: boolean
  readonly isReady: boolean
  readonly last: Position
  readonly electionTimeout: Millis
  /** Only at the leader. A new leader begins each `contact` with the time of its election. */
  readonly progress: readonly { id: NodeId; match: Index; contact: Millis }[] | undefined
}

export function viewOf(state: State): View {
  const { role, members, config, log, cluster, commitIndex } = state
  const leading = role.type === 'leader' ? role : undefined
  return {
    identity: cluster.identityOnDisk.isConfirmed ? cluster.identityOnDisk.id : undefined,
    leader: role.type === 'follower' ? role.leader : leading && config.id,
    members,
    isSettled:
      Math.max(members.index, leading?.noopIndex ?? 0) <= commitIndex &&
      members.outgoing.length === 0 &&
      leading?.pendingChange === undefined,
    isCaughtUp: isCaughtUp(state) || members.witnesses.includes(config.id),
    isReady: isReady(state),
    last: { index: log.lastIndex, term: log.lastTerm },
    electionTimeout: config.electionTimeoutMax,
    progress: leading?.progress,
  }
}

/** Commands change a view all the time, and the rules need not run for them. */
export const isAlike = (a: View, b: View): boolean =>
  a.identity === b.identity &&
  a.leader === b.leader &&
  a.members === b.members &&
  a.isSettled === b.isSettled &&
  a.isCaughtUp === b.isCaughtUp &&
  a.isReady === b.isReady

export const hasVote = ({ members }: View, id: NodeId): boolean =>
  members.voters.includes(id) || members.outgoing.includes(id)

export const isMember = (view: View, id: NodeId): boolean =>
  hasVote(view, id) || view.members.learners.includes(id)
