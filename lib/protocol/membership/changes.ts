import { pack } from '../batch.ts'
import type { ChangeRefusedReason } from '../errors.ts'
import { isNaming } from '../additions/cluster/identity.ts'
import { append } from '../log.ts'
import {
  encodeMembers,
  hasVote,
  isSameList,
  nextConfiguration,
  priorityOf,
  serversOf,
  wanting,
  withPriorities,
} from '../members.ts'
import { initialProgress } from '../progress.ts'
import {
  leaderOf,
  patchLeader,
  progressOf,
  type LeaderState,
  type PendingChange,
  type State,
} from '../state.ts'
import { stepDown } from '../leadership/transfer.ts'
import { answer, update, write, type Turn } from '../turn.ts'
import type { Members, MembershipChange, NodeId } from '../types.ts'
import { dropSuperseded } from '../configurations.ts'
import { witnessViolation } from '../additions/cluster/witnesses.ts'

/**
 * Membership changes (§6):
 *
 * 1. New voters join as learners, and catch up with the log.
 * 2. The leader enters the joint configuration, which needs a majority of the old voters and one of the new.
 * 3. When that is committed, it leaves the joint configuration: the new voters decide alone.
 *
 * If the leader stops after step 2, the next leader completes the change.
 */

/** By default, a new voter that has not caught up after this many rounds is too slow (thesis §4.2.1). */
export const CATCH_UP_ROUNDS = 10

/** A new voter that is silent for this many of the longest election timeouts is too slow, too. */
const SILENT_TIMEOUTS = 10

/** A caller asks for other members. */
export function requestChange(turn: Turn, ticket: number, plan: MembershipChange): Turn {
  const { state } = turn
  const { role } = state
  if (role.type !== 'leader') {
    return answer(turn, { type: 'unchanged', ticket, reason: 'notLeader', leader: leaderOf(state) })
  }
  const reason = refusalReason(turn, role, plan)
  if (reason !== undefined) return refuse(turn, ticket, reason)
  const target = nextConfiguration(state.members, plan)
  if (isInForce(state.members, target)) {
    return answer(turn, { type: 'changed', ticket, index: state.members.index })
  }
  const round = { index: state.log.lastIndex, at: turn.at, number: 1 }
  const begun = updateLeader(turn, role, { pendingChange: { ticket, plan, round } })
  return newVoters(state.members, target).length > 0
    ? addLearners(begun, target)
    : enterJoint(begun, target)
}

/** New voters begin as learners, together with the servers that stay learners. */
function addLearners(turn: Turn, target: Target): Turn {
  const { members } = turn.state
  const onlyLearners = target.learners.filter((id) => !hasVote(members, id))
  const learners = [...new Set([...onlyLearners, ...newVoters(members, target)])].sort()
  if (isSameList(learners, members.learners)) return turn
  const witnesses = [...members.witnesses, ...target.witnesses]
  const addresses = { ...members.addresses, ...target.addresses }
  return appendConfiguration(
    turn,
    { ...members, learners, witnesses, addresses },
    target.priorities,
  )
}

const newVoters = (members: Members, { voters }: Pick<Target, 'voters'>): readonly NodeId[] =>
  voters.filter((id) => !hasVote(members, id))

type Target = ReturnType<typeof nextConfiguration>

function refusalReason(
  turn: Turn,
  role: LeaderState,
  plan: MembershipChange,
): ChangeRefusedReason | undefined {
  const { members, commitIndex } = turn.state
  if (role.pendingChange !== undefined || members.outgoing.length > 0) return 'busy'
  // Otherwise two leaders could each commit a change that the other has never seen.
  if (commitIndex < role.noopIndex || isNaming(turn.state)) return 'early'
  if (members.index > commitIndex) return 'busy'
  if (plan.expected !== undefined && plan.expected !== members.index) return 'conflict'
  const target = nextConfiguration(members, plan)
  if (target.voters.length === 0) return 'empty'
  const quorum = hasContactWithMajority(turn, role, target.voters) ? undefined : 'quorum'
  return witnessViolation(members, plan, target) ?? quorum
}

/** Has the leader had contact with a majority of these voters lately? New ones count, because they begin to catch up later. */
function hasContactWithMajority(
  { state, at }: Turn,
  role: LeaderState,
  voters: readonly NodeId[],
): boolean {
  const { config, members } = state
  const present = voters.filter((id) => {
    const contact = progressOf(role, id)?.contact ?? -Infinity
    return id === config.id || !hasVote(members, id) || at - contact < config.electionTimeoutMax
  })
  return present.length * 2 > voters.length
}

const isInForce = (
  members: Members,
  { voters, learners, addresses, priorities = {}, wantedVoters }: Target,
): boolean =>
  members.wantedVoters === wantedVoters &&
  isSameList(members.voters, voters) &&
  isSameList(members.learners, learners) &&
  Object.entries(addresses).every(([id, address]) => members.addresses[id] === address) &&
  [...voters, ...learners].every((id) => priorityOf(members, id) === (priorities[id] ?? 0))

/** Runs at the end of a leader's turn: takes the next step of the change, if it can. */
export function advanceMembership(turn: Turn): Turn {
  const { state } = turn
  if (state.role.type !== 'leader') return turn
  const present = dropSuperseded(state.configurations, state.commitIndex)
  const pruned = present === state.configurations ? turn : update(turn, { configurations: present })
  return syncProgress(advanceChange(pruned))
}

function advanceChange(turn: Turn): Turn {
  const { role, members, commitIndex } = turn.state
  if (role.type !== 'leader' || members.index > commitIndex || commitIndex < role.noopIndex) {
    return turn
  }
  if (members.outgoing.length > 0) {
    // A leader without a vote in either configuration leaves this step to the next leader.
    const isServing = hasVote(members, turn.state.config.id)
    return isServing
      ? appendConfiguration(turn, { ...members, outgoing: [] })
      : stepDownIfRemoved(turn)
  }
  const { pendingChange } = role
  if (pendingChange === undefined) return stepDownIfRemoved(turn)
  const target = nextConfiguration(members, pendingChange.plan)
  if (isInForce(members, target)) {
    const { ticket } = pendingChange
    const done = updateLeader(turn, role, { pendingChange: undefined })
    return stepDownIfRemoved(answer(done, { type: 'changed', ticket, index: members.index }))
  }
  return catchUp(turn, role, pendingChange, target)
}

/** A leader that has committed its own removal steps down (§6). */
function stepDownIfRemoved(turn: Turn): Turn {
  const { role, members, config } = turn.state
  return role.type !== 'leader' || hasVote(members, config.id) ? turn : stepDown(turn, role)
}

/**
 * New voters catch up in rounds: in each, they must reach the end that the log had when the round began. They are ready when a
 * round takes less than an election timeout (thesis §4.2.1).
 */
function catchUp(
  turn: Turn,
  role: LeaderState,
  pendingChange: PendingChange,
  target: Target,
): Turn {
  const { state, at } = turn
  const { round } = pendingChange
  // A silent server counts as not caught up. With its vote, the leader could lose contact to a quorum at once.
  const reached = Math.min(
    ...newVoters(state.members, target).map((id) => {
      const { contact = -Infinity, match = 0 } = progressOf(role, id) ?? {}
      return at - contact < state.config.electionTimeoutMax ? match : 0
    }),
  )
  const isLate = at - round.at >= state.config.electionTimeoutMin + (state.config.grace ?? 0)
  if (reached < round.index)
    return isNewVoterSilent(turn, role, pendingChange, target)
      ? abortChange(turn, role, 'slow')
      : turn
  if (!isLate) return enterJoint(turn, target)
  const { catchUpRounds = CATCH_UP_ROUNDS } = state.config
  if (round.number === catchUpRounds) return abortChange(turn, role, 'slow')
  const next = { index: state.log.lastIndex, at, number: round.number + 1 }
  return updateLeader(turn, role, { pendingChange: { ...pendingChange, round: next } })
}

/** Has the leader had no contact with a new voter for ten election timeouts? */
const isNewVoterSilent = (
  { at, state }: Turn,
  role: LeaderState,
  { round }: PendingChange,
  target: Target,
): boolean =>
  newVoters(state.members, target).some((id) => {
    const contact = progressOf(role, id)?.contact ?? round.at
    return at - contact > SILENT_TIMEOUTS * state.config.electionTimeoutMax
  })

function abortChange(turn: Turn, role: LeaderState, reason: ChangeRefusedReason): Turn {
  const { pendingChange } = role
  if (pendingChange === undefined) return turn
  return refuse(
    updateLeader(turn, role, { pendingChange: undefined }),
    pendingChange.ticket,
    reason,
  )
}

const refuse = (turn: Turn, ticket: number, reason: ChangeRefusedReason): Turn =>
  answer(turn, { type: 'unchanged', ticket, reason, leader: leaderOf(turn.state) })

/** Writes the new configuration. If the voters change, it is a joint one. */
function enterJoint(turn: Turn, { voters, learners, addresses, ...target }: Target): Turn {
  const { members } = turn.state
  const outgoing = isSameList(members.voters, voters) ? [] : members.voters
  // Removed servers keep their address until the change is complete, so that they learn of it.
  const known = outgoing.length > 0 ? { ...members.addresses, ...addresses } : addresses
  const witnesses = [...members.witnesses, ...target.witnesses]
  const next = { ...members, voters, learners, outgoing, witnesses, addresses: known }
  return appendConfiguration(turn, { ...next, ...wanting(target.wantedVoters) }, target.priorities)
}

/** Writes a configuration, which is in force at once (§6). */
function appendConfiguration(turn: Turn, next: Members, priorities = next.priorities): Turn {
  const { log, term, configurations } = turn.state
  const index = log.lastIndex + 1
  const members = withPriorities({ ...next, index, ...pruneDetails(next) }, priorities)
  const bytes = pack([encodeMembers(members)])
  const batch = { index, term, kind: 'members', count: 1, bytes } as const
  return write(
    update(turn, { log: append(log, [batch]), configurations: [...configurations, members] }),
    [batch],
  )
}

/** Drops witnesses and addresses of servers that are not members. */
function pruneDetails(members: Members): Pick<Members, 'witnesses' | 'addresses'> {
  const servers = serversOf(members)
  const addresses = Object.entries(members.addresses).filter(([id]) => servers.includes(id))
  return {
    witnesses: servers.filter((id) => members.witnesses.includes(id)),
    addresses: Object.fromEntries(addresses),
  }
}

/** The leader replicates to all members, and to removed servers until their removal is committed. */
function syncProgress(turn: Turn): Turn {
  const { state, at } = turn
  const { role } = state
  if (role.type !== 'leader' || isInSync(state, role)) return turn
  const servers = serversOf(...state.configurations)
  if (
    isSameList(
      servers,
      role.progress.map(({ id }) => id),
    )
  ) {
    return turn
  }
  const progress = servers.map(
    (id) => progressOf(role, id) ?? initialProgress(id, state.log.lastIndex, at),
  )
  return update(turn, { role: patchLeader(role, { progress }) })
}

/** A quick check for the usual case that the members did not change. */
function isInSync({ configurations, members }: State, { progress }: LeaderState): boolean {
  const { voters, outgoing, learners } = members
  const isStable = configurations.length === 1 && outgoing.length === 0
  return isStable && progress.length === voters.length + learners.length
}

const updateLeader = (turn: Turn, role: LeaderState, change: Partial<LeaderState>): Turn =>
  update(turn, { role: patchLeader(role, change) })

/** Entries that the slowest new voter still lacks in this round. */
export function entriesLeft({ role, members }: State): number {
  if (role.type !== 'leader' || role.pendingChange === undefined) return 0
  const { plan, round } = role.pendingChange
  const joining = newVoters(members, nextConfiguration(members, plan))
  const matches = joining.map((id) => progressOf(role, id)?.match ?? 0)
  return Math.max(0, round.index - Math.min(round.index, ...matches))
}
