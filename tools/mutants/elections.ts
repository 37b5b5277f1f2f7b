import type { Mutant } from './mutant.ts'
import { electionStorm, handovers, lateMessages, longTails } from './settings.ts'

const file = 'lib/protocol/election.ts'

/** Defects in who may lead (§5.2, §5.4.1). */
export const elections: readonly Mutant[] = [
  {
    name: 'votes-twice',
    known: ['bug 8', 'bug 69'],
    defect: 'A server votes for every candidate of a term that asks.',
    file,
    find: 'isNewTerm || state.vote === undefined || state.vote === from',
    replace: 'isNewTerm || true',
  },
  {
    name: 'index-before-term',
    known: ['bug 66'],
    defect: 'The up-to-date check compares the last index first and the last term second.',
    file,
    find: `  if (request.lastTerm !== log.lastTerm) return request.lastTerm > log.lastTerm
  return request.lastIndex >= log.lastIndex`,
    replace: `  if (request.lastIndex !== log.lastIndex) return request.lastIndex > log.lastIndex
  return request.lastTerm >= log.lastTerm`,
    setting: longTails,
  },
  {
    name: 'index-alone',
    known: ['bug 66'],
    defect: 'The up-to-date check compares last indexes and forgets terms.',
    file,
    find: 'if (request.lastTerm !== log.lastTerm) return request.lastTerm > log.lastTerm',
    replace: '',
    setting: longTails,
  },
  {
    name: 'term-alone',
    known: ['bug 10', 'bug 66'],
    defect: 'Of two logs that end in the same term, the shorter one counts as up-to-date too.',
    file,
    find: 'return request.lastIndex >= log.lastIndex',
    replace: 'return true',
  },
  {
    name: 'up-to-date-unchecked',
    known: ['bug 66'],
    defect: 'A vote is granted whatever the candidate has in its log.',
    file,
    find: 'isFree && isUpToDate(request, state)',
    replace: 'isFree',
  },
  {
    name: 'refusals-counted',
    known: ['bug 66'],
    defect: 'The tally counts answers instead of votes.',
    file,
    find: '(id) => votes.get(id) === true',
    replace: '(id) => votes.has(id)',
  },
  {
    name: 'pre-votes-counted',
    known: ['bug 42', 'bug 66'],
    defect: 'A candidate goes on with the tally of its pre-vote.',
    file: 'lib/protocol/roles.ts',
    find: "role: { type: 'candidate', votes: new Map() },",
    replace: `role: {
      type: 'candidate',
      votes: turn.state.role.type === 'precandidate' ? turn.state.role.votes : new Map(),
    },`,
    setting: lateMessages,
  },
  {
    name: 'stale-votes-counted',
    known: ['bug 66', 'F1'],
    defect: 'A vote of an earlier term counts in this one.',
    file: 'lib/protocol/step.ts',
    find: 'if (message.term < term) return replyWithTerm(turn, from, message)',
    replace: `if (message.term < term) {
    return message.type === 'vote' && !message.pre
      ? election.countVote(turn, from, message)
      : replyWithTerm(turn, from, message)
  }`,
    setting: electionStorm,
  },
  {
    name: 'leads-on-in-a-later-term',
    known: ['bug 8'],
    defect: 'A leader that hears of a later term takes the term over and goes on leading.',
    file: 'lib/protocol/step.ts',
    find: 'return dispatch(becomeFollower(turn, message.term, undefined), from, message)',
    replace: `const { state } = turn
  const renewed: Turn =
    state.role.type === 'leader'
      ? { ...turn, state: { ...state, term: message.term, vote: undefined }, hasNewBallot: true }
      : becomeFollower(turn, message.term, undefined)
  return dispatch(renewed, from, message)`,
  },
  {
    name: 'deaf-to-later-terms',
    known: ['bug 39'],
    defect: 'A leader ignores who is in a later term, and can never win that server back.',
    file: 'lib/protocol/step.ts',
    find: 'return dispatch(becomeFollower(turn, message.term, undefined), from, message)',
    replace: `if (turn.state.role.type === 'leader') return turn
  return dispatch(becomeFollower(turn, message.term, undefined), from, message)`,
    setting: handovers,
  },
  {
    name: 'pre-vote-refusals-counted',
    known: ['F2'],
    defect: 'Every reply to a pre-vote counts as granted.',
    file,
    find: 'return tally(turn, role, from, vote.granted, (won) => campaign(won, false))',
    replace: 'return tally(turn, role, from, true, (won) => campaign(won, false))',
  },
  {
    name: 'no-pre-vote',
    known: ['F2'],
    defect: 'A server that hears nobody raises its term at once.',
    file,
    find: 'return state.config.preVote && !isAlone ? precampaign(turn) : campaign(turn, false)',
    replace: 'return isAlone && false ? precampaign(turn) : campaign(turn, false)',
  },
  {
    name: 'no-empty-entry',
    known: ['F50'],
    defect: 'A new leader commits nothing until somebody proposes.',
    file: 'lib/protocol/roles.ts',
    find: 'return write(beginLeading(leading), [first])',
    replace: `if (lastIndex > 0) return update(turn, { role })
  return write(beginLeading(leading), [first])`,
  },
  {
    name: 'leads-on-alone',
    known: ['bug 71', 'F2'],
    defect: 'A leader that hears no quorum leads on.',
    file: 'operators/engine/effects/quorumTimer.ts',
    find: "if (role.type !== 'leader' || !config.checkQuorum) return undefined",
    replace: "if (role.type !== 'leader' || config.checkQuorum) return undefined",
  },
  {
    name: 'leads-on-without-a-disk',
    known: ['F21'],
    defect: 'A leader whose disk has stalled leads on.',
    file: 'lib/protocol/leadership/transfer.ts',
    find: 'return saved < commitIndex ? stepDown(turn, role) : turn',
    replace: 'return saved > commitIndex ? stepDown(turn, role) : turn',
  },
  {
    name: 'one-timeout-for-all',
    known: ['bug 53'],
    defect: 'Every server waits equally long before it campaigns.',
    file: 'operators/engine/effects/electionTimer.ts',
    find: 'share = random()',
    replace: 'share = 0.5',
  },
]
