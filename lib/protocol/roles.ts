import { InvariantError } from './errors.ts'
import { beginLeading, openingEntry, readNaming } from './additions/cluster/identity.ts'
import { append } from './log.ts'
import { serversOf } from './members.ts'
import { ackedCommitOf, initialProgress } from './progress.ts'
import type { LeaderState, State } from './state.ts'
import { answer, setTermAndVote, update, write, type Answer, type Turn } from './turn.ts'
import type { Index, NodeId, Term } from './types.ts'

/**
 * The only place where a server changes its role (paper, Figure 4). The state of a role ends with the role, so callers who
 * wait for something in it get their answer here.
 */

/** Follows `leader` in `term`, or nobody yet if `leader` is `undefined`. */
export function becomeFollower(turn: Turn, term: Term, leader: NodeId | undefined): Turn {
  const { state } = turn
  const { role } = state
  if (term === state.term && role.type === 'follower' && role.leader === leader) return turn
  if (term < state.term) throw new InvariantError(`term ${term} is before term ${state.term}`)
  if (term === state.term && role.type === 'leader' && leader !== undefined) {
    throw new InvariantError(`${leader} and ${state.config.id} both lead in term ${term}`)
  }
  const released = role.type === 'leader' ? stopLeading(turn, role, leader) : turn
  const answered = role.type === 'leader' ? released : refuseReads(turn, leader)
  const renewed = term > state.term ? setTermAndVote(answered, term, undefined) : answered
  return update(renewed, { role: { type: 'follower', leader, pendingReads: [] } })
}

/** Asks whether it would win an election, before it starts one (thesis §9.6). */
export function becomePreCandidate(turn: Turn): Turn {
  const votes = new Map([[turn.state.config.id, true]])
  return update(refuseReads(turn, undefined), {
    role: { type: 'precandidate', votes },
    lastContact: turn.at,
  })
}

/** Starts an election in the next term, with a vote for itself (§5.2). */
export function becomeCandidate(turn: Turn): Turn {
  const { config, term } = turn.state
  const campaigning = update(refuseReads(turn, undefined), {
    // Its own vote counts once it is on disk.
    role: { type: 'candidate', votes: new Map() },
    lastContact: turn.at,
  })
  return setTermAndVote(campaigning, term + 1, config.id)
}

/** Leads, and appends an empty entry: the first one that it can commit in its term (§5.4.2, §8). */
export function becomeLeader(turn: Turn): Turn {
  const { state, at } = turn
  const { lastIndex } = state.log
  const first = openingEntry(state)
  const role: LeaderState = {
    type: 'leader',
    noopIndex: first.index,
    progress: serversOf(...state.configurations).map((id) =>
      initialProgress(id, lastIndex + 1, at, state.lastLed.acked.get(id)),
    ),
    round: 0,
    lastHeartbeat: at,
    unansweredHeartbeats: [],
    leaseEnd: -Infinity,
    commitUnsentSince: undefined,
    sharedMatch: 0,
    reads: [],
    pendingChange: undefined,
    transfer: undefined,
    priorityTarget: undefined,
    channels: [],
    earlyProposals: [],
    earlyForwards: undefined,
    identified: [],
  }
  const leading = update(turn, {
    role,
    log: append(state.log, [first]),
    cluster: readNaming(state, lastIndex, [first]),
  })
  return write(beginLeading(leading), [first])
}

/** What a leader does when it steps down: it answers its callers, and keeps what the followers acknowledged. */
function stopLeading(turn: Turn, role: LeaderState, leader: NodeId | undefined): Turn {
  let left = turn
  left = refuseEarlyProposals(left, role, leader)
  left = refuseReads(left, leader)
  left = abandonChange(left, role)
  left = endTransfer(left, role)
  // It waits a whole election timeout before it campaigns again.
  return update(left, {
    lastContact: turn.at,
    lastLed: { acked: ackedByFollowers(turn.state, role) },
  })
}

/** Refuses the proposals that wait for the identity of a new cluster. */
const refuseEarlyProposals = (
  turn: Turn,
  { earlyProposals }: LeaderState,
  leader: NodeId | undefined,
): Turn =>
  answer(
    turn,
    ...earlyProposals.map(({ ticket }): Answer => ({ type: 'notLeader', ticket, leader })),
  )

/** Refuses this server's own reads that wait for a quorum. */
function refuseReads(turn: Turn, leader: NodeId | undefined): Turn {
  const tickets = ownReads(turn.state)
  if (tickets.length === 0) return turn
  return answer(turn, ...tickets.map((ticket): Answer => ({ type: 'unreadable', ticket, leader })))
}

function ownReads({ role, config }: State): readonly number[] {
  switch (role.type) {
    case 'leader':
      return role.reads.filter(({ from }) => from === config.id).map(({ ticket }) => ticket)
    case 'follower':
      return role.pendingReads
    case 'precandidate':
    case 'candidate':
      return []
  }
}

/** The next leader completes a change that has reached the joint configuration, and no other. */
function abandonChange(turn: Turn, { pendingChange }: LeaderState): Turn {
  if (pendingChange === undefined) return turn
  const { ticket } = pendingChange
  return answer(turn, { type: 'unchanged', ticket, reason: 'deposed', leader: undefined })
}

/** A transfer has succeeded if the leader steps down after it told the target to campaign. */
function endTransfer(turn: Turn, { transfer }: LeaderState): Turn {
  if (transfer === undefined) return turn
  const { ticket, to, isTimeoutNowSent } = transfer
  const leader = turn.state.config.id
  return isTimeoutNowSent
    ? answer(turn, { type: 'handedOver', ticket, to })
    : answer(turn, { type: 'kept', ticket, reason: 'late', leader })
}

/** The highest committed index that each server has acknowledged, for the next time that this server leads. */
const ackedByFollowers = (
  { commitIndex }: State,
  { progress }: LeaderState,
): ReadonlyMap<NodeId, Index> =>
  new Map(progress.map((follower) => [follower.id, ackedCommitOf(follower, commitIndex)]))
