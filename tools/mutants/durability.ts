import type { Mutant } from './mutant.ts'

const step = 'lib/protocol/step.ts'
const turn = 'lib/protocol/turn.ts'

/** Defects in what is on disk before it is promised, and in what a restart makes of it (§5.2, §5.5). */
export const durability: readonly Mutant[] = [
  {
    name: 'vote-before-its-save',
    known: ['bug 5', 'bug 6'],
    defect: 'A vote leaves before it is on disk.',
    file: 'lib/protocol/election.ts',
    find: 'return sendAfterSave(update(voted, { lastContact: turn.at }), from, vote)',
    replace: 'return send(update(voted, { lastContact: turn.at }), from, vote)',
  },
  {
    name: 'vote-only-in-memory',
    known: ['bug 6', 'bug 69'],
    defect: 'A vote in a term that is already on disk is not saved.',
    file: 'lib/protocol/election.ts',
    find: 'const voted = state.vote === from ? turn : setTermAndVote(turn, state.term, from)',
    replace: `const voted: Turn =
    state.vote === from ? turn : { ...turn, state: { ...state, vote: from } }`,
  },
  {
    name: 'candidacy-before-its-save',
    known: ['bug 6'],
    defect: 'A candidate asks for votes before its term and its own vote are on disk.',
    file: 'lib/protocol/election.ts',
    find: "const asking = requestVotes(voting, term, isTransfer ? 'transfer' : 'election', sendAfterSave)",
    replace: "const asking = requestVotes(voting, term, 'election', send)",
  },
  {
    name: 'ballot-never-saved',
    known: ['bug 7', 'bug 69'],
    defect: 'Term and vote reach the disk only together with entries.',
    file: turn,
    find: 'hasNewBallot || hasNewIdentity ||',
    replace: 'hasNewIdentity ||',
  },
  {
    name: 'term-lost-on-restart',
    known: ['bug 7'],
    defect: "A restarted server begins in its last entry's term.",
    file: 'lib/protocol/restart.ts',
    find: 'state: { ...read, term, vote }',
    replace: 'state: { ...read, term: log.lastTerm, vote }',
  },
  {
    name: 'vote-lost-on-restart',
    known: ['bug 4', 'bug 69'],
    defect: 'A restarted server does not remember whom it voted for.',
    file: 'lib/protocol/restart.ts',
    find: 'state: { ...read, term, vote }',
    replace: 'state: { ...read, term, vote: undefined }',
  },
  {
    name: 'commits-all-on-restart',
    known: ['bug 61'],
    defect: 'A restarted server takes everything in its log for committed.',
    file: 'lib/protocol/restart.ts',
    find: 'state: { ...read, term, vote }',
    replace: 'state: { ...read, term, vote, commitIndex: log.lastIndex }',
  },
  {
    name: 'leader-ahead-of-its-disk',
    known: ['bug 44', 'F21'],
    defect: 'A leader counts itself for entries that its own disk does not hold yet.',
    file: 'lib/protocol/leader.ts',
    find: "return sendAfterSave(turn, config.id, { type: 'appended', term, match: log.lastIndex })",
    replace: "return appended(turn, config.id, { type: 'appended', term, match: log.lastIndex })",
  },
  {
    name: 'acknowledges-before-its-save',
    known: ['bug 34'],
    defect: 'A follower acknowledges entries that its disk does not hold yet.',
    file: 'lib/protocol/follower.ts',
    find: "return sendAfterSave(committing, from, { type: 'appended', term, match })",
    replace: "return reply(committing, from, { type: 'appended', term, match })",
  },
  {
    name: 'acknowledges-repeats-at-once',
    known: ['bug 34'],
    defect: 'A repeated append is acknowledged while the save of its entries is still under way.',
    file: turn,
    find: `if (last === undefined)
    return { state, save: undefined,`,
    replace: 'if (last !== null) return { state, save: undefined,',
  },
  {
    name: 'first-save-stands-for-all',
    known: ['bug 14', 'bug 15', 'bug 49'],
    defect: 'The acknowledgement of one save releases what waits for later ones.',
    file: turn,
    find: 'const { afterSave, identity } = oldest',
    replace: `const { identity } = oldest
  const afterSave = [oldest, ...pendingSaves].flatMap((save) => save.afterSave)`,
  },
  {
    name: 'old-save-acknowledges-new-entries',
    known: ['bug 14', 'bug 15'],
    defect: 'When a save ends, a follower acknowledges what is in its log by then.',
    file: step,
    find: 'send(sent, to, message),',
    replace: `send(
            sent,
            to,
            message.type === 'appended'
              ? { ...message, term: sent.state.term, match: sent.state.log.lastIndex }
              : message,
          ),`,
  },
  {
    name: 'applied-twice',
    known: ['bug 30', 'bug 31'],
    defect: 'The last entry of a commit is applied again with the next one.',
    file: turn,
    find: 'read(log, applyingIndex + 1, last)',
    replace: 'read(log, Math.max(log.base.index + 1, applyingIndex), last)',
  },
]
