import { awaitsLog } from './additions/cluster/identity.ts'
import { hasVote } from './members.ts'
import { dropSuperseded } from './configurations.ts'
import { isStateless } from './additions/cluster/witnesses.ts'
import type { RequestVote, Vote } from './messages.ts'
import { isQuorum } from './quorum.ts'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts'
import {
  isStalled,
  leaderOf,
  otherVoters,
  quorumContact,
  type CandidateState,
  type PreCandidateState,
  type State,
  type Votes,
} from './state.ts'
import { send, sendAfterSave, setTermAndVote, update, type Turn } from './turn.ts'
import type { Millis, NodeId, Term } from './types.ts'

/** The leader was silent for an election timeout. This server campaigns (§5.2), after a round of pre-votes (thesis §9.6). */
export function electionTimeout(turn: Turn): Turn {
  const { state } = turn
  if (state.role.type === 'leader') return turn
  // A message of the leader may have arrived in the same turn.
  if (hasLeaderContact(state, state.config.id, turn.at)) return turn
  // A server that cannot campaign forgets the silent leader. It may have been removed, and then learns of no later one.
  if (!mayCampaign(state, turn.at)) return becomeFollower(turn, state.term, undefined)
  const isAlone = otherVoters(state).length === 0
  return state.config.preVote && !isAlone ? precampaign(turn) : campaign(turn, false)
}

/** The leader transfers its leadership to this server, which campaigns at once (thesis §3.10). */
export function timeoutNow(turn: Turn, from: NodeId): Turn {
  const { state } = turn
  const { role } = state
  if (role.type !== 'follower' || role.leader !== from) return turn
  // During a shortage it could serve no proposals.
  const isShort = state.disk.isFull || state.disk.machineLacks !== undefined
  return mayCampaign(state, turn.at) && !isShort ? campaign(turn, true) : turn
}

/** A leader without contact to a quorum for an election timeout steps down (thesis §6.2). */
export function quorumTimeout(turn: Turn): Turn {
  const { role, config } = turn.state
  if (role.type !== 'leader' || !config.checkQuorum) return turn
  // Adds as the timer does: a subtraction may round to a little less than the timeout.
  if (turn.at < quorumContact(turn.state, role) + config.electionTimeoutMax) return turn
  return becomeFollower(turn, turn.state.term, undefined)
}

/** A candidate asks for this server's vote (§5.2, §5.4.1). */
export function requestVote(turn: Turn, from: NodeId, request: RequestVote): Turn {
  const { state } = turn
  const isNewTerm = request.term > state.term
  const isFree = isNewTerm || state.vote === undefined || state.vote === from
  const isSticky = request.pre && hasLeaderContact(state, from, turn.at)
  const isWilling = !isUninitialized(state) && !isSticky
  const granted = isFree && isUpToDate(request, state) && isWilling
  const term = request.pre && granted ? request.term : state.term
  const vote: Vote = { type: 'vote', term, pre: request.pre, granted }
  if (request.pre || !granted) return send(turn, from, vote)
  const voted = state.vote === from ? turn : setTermAndVote(turn, state.term, from)
  return sendAfterSave(update(voted, { lastContact: turn.at }), from, vote)
}

/** Another server answers this server's request for a vote, or its own vote is on disk. */
export function countVote(turn: Turn, from: NodeId, vote: Vote): Turn {
  const { role, term } = turn.state
  switch (role.type) {
    case 'precandidate': {
      if (!vote.pre || (vote.granted && vote.term !== term + 1)) return turn
      return tally(turn, role, from, vote.granted, (won) => campaign(won, false))
    }
    case 'candidate': {
      if (vote.pre) return turn
      return tally(turn, role, from, vote.granted, becomeLeader)
    }
    case 'follower':
    case 'leader':
      return turn
  }
}

/**
 * Has this server had contact with a leader within the shortest election timeout? Then it refuses its vote to others (thesis
 * §4.2.3). A leader that asks for votes itself no longer counts.
 */
export function hasLeaderContact(state: State, from: NodeId, at: Millis): boolean {
  const { role, config } = state
  switch (role.type) {
    case 'leader':
      return at - quorumContact(state, role) < config.electionTimeoutMin
    case 'follower':
      // Before its restart it may have extended the lease of a leader.
      if (config.lease > 0 && at - state.disk.loadedAt < config.electionTimeoutMin) return true
      return (
        role.leader !== undefined &&
        role.leader !== from &&
        at - state.lastContact < config.electionTimeoutMin
      )
    case 'precandidate':
    case 'candidate':
      return false
  }
}

/** Would an election timeout change anything: would this server campaign, or forget its leader? */
export const needsElectionTimer = (state: State, at: Millis): boolean =>
  state.role.type !== 'leader' && (leaderOf(state) !== undefined || mayCampaign(state, at))

/** On a stalled disk it could not even save its own vote. */
const mayCampaign = (state: State, at: Millis): boolean =>
  isPromotable(state) && !isStalled(state, at)

/**
 * Can this server lead? A removed voter still can until its removal is committed: perhaps no other server has the entries that
 * a leader needs. It does not count its own vote then (thesis §4.2.2). A witness cannot.
 */
const isPromotable = (state: State): boolean =>
  !isStateless(state) &&
  !awaitsLog(state) &&
  dropSuperseded(state.configurations, state.commitIndex).some((members) =>
    hasVote(members, state.config.id),
  )

function precampaign(turn: Turn): Turn {
  const asking = becomePreCandidate(turn)
  return requestVotes(asking, asking.state.term + 1, 'preVote', send)
}

/** Votes for itself and asks the others. Its requests wait until its own vote is on disk (§5.2). */
function campaign(turn: Turn, isTransfer: boolean): Turn {
  const voting = becomeCandidate(turn)
  const { term, config } = voting.state
  const asking = requestVotes(voting, term, isTransfer ? 'transfer' : 'election', sendAfterSave)
  return sendAfterSave(asking, config.id, { type: 'vote', term, pre: false, granted: true })
}

function requestVotes(
  turn: Turn,
  term: Term,
  reason: 'preVote' | 'election' | 'transfer',
  sendBy: typeof send,
): Turn {
  const { lastIndex, lastTerm } = turn.state.log
  const request: RequestVote = {
    type: 'requestVote',
    term,
    lastIndex,
    lastTerm,
    pre: reason === 'preVote',
    handedOver: reason === 'transfer',
  }
  return otherVoters(turn.state).reduce((asking, peer) => sendBy(asking, peer, request), turn)
}

/** Counts a vote. The election ends as soon as one side has a quorum. */
function tally(
  turn: Turn,
  role: PreCandidateState | CandidateState,
  from: NodeId,
  granted: boolean,
  win: (turn: Turn) => Turn,
): Turn {
  const votes: Votes = new Map(role.votes).set(from, granted)
  const { members, term } = turn.state
  if (isQuorum(members, (id) => votes.get(id) === true)) return win(turn)
  if (!isQuorum(members, (id) => votes.get(id) !== false))
    return becomeFollower(turn, term, undefined)
  return update(turn, { role: { ...role, votes } })
}

/**
 * Is this a joining server with an empty log? A voter gets its vote only after it has caught up. So an empty voter may have lost
 * its disk, together with its votes and the entries that it acknowledged.
 */
const isUninitialized = ({ log, config }: State): boolean =>
  log.lastIndex === 0 && config.members.voters.length === 0

/** Is a candidate's log at least as up-to-date as this server's (§5.4.1)? */
function isUpToDate(request: RequestVote, { log }: State): boolean {
  if (request.lastTerm !== log.lastTerm) return request.lastTerm > log.lastTerm
  return request.lastIndex >= log.lastIndex
}
