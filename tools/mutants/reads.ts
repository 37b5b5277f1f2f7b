import type { Mutant } from './mutant.ts'
import { electionStorm, lateAnswers, twoLeaders } from './settings.ts'

const file = 'lib/protocol/reads.ts'

/** Defects in linearizable reads (§8, thesis §6.4). */
export const reads: readonly Mutant[] = [
  {
    name: 'read-without-a-round',
    known: ['bug 20', 'F50'],
    defect: 'A leader reads without asking whether it still leads.',
    file,
    find: 'read.round !== undefined &&\n    read.round <= answered',
    replace: 'answered >= 0',
    setting: twoLeaders,
  },
  {
    name: 'read-by-one-answer',
    known: ['bug 20', 'bug 67'],
    defect: "A read is released by one follower's answer.",
    file,
    find: `reachedByQuorum(members, (id) =>
    id === config.id ? role.round : (progressOf(role, id)?.round ?? 0),
  )`,
    replace: `Math.max(
    ...members.voters.map((id) => (id === config.id ? 0 : (progressOf(role, id)?.round ?? 0))),
  )`,
    setting: twoLeaders,
  },
  {
    name: 'late-answers-confirm',
    known: ['bug 21', 'F1'],
    defect: 'A late answer to an old heartbeat counts for the newest one.',
    file: 'lib/protocol/leader.ts',
    find: 'round: Math.max(progress.round, last)',
    replace: 'round: role.round',
    setting: { ...electionStorm, nodes: 3 },
  },
  {
    name: 'read-before-the-first-commit',
    known: ['bug 22', 'F50'],
    defect: 'A new leader reads at the commit index of before its election.',
    file,
    find: 'turn.state.commitIndex, leader.noopIndex,',
    replace: 'turn.state.commitIndex,',
    setting: { spec: 'spec/lib/protocol/reads.spec.ts' },
  },
  {
    name: 'read-before-it-is-applied',
    known: ['bug 23'],
    defect: 'A follower reads as soon as its leader has confirmed, whatever it has applied itself.',
    file,
    find: '{ ticket: message.ticket, index: message.index }',
    replace: '{ ticket: message.ticket, index: 0 }',
  },
  {
    name: 'read-for-a-follower-unconfirmed',
    known: ['bug 67', 'bug 20'],
    defect: "A leader confirms a follower's read without asking whether it still leads.",
    file,
    find: 'return isKnown ? turn : addPendingRead(turn, role, from, message.ticket, round)',
    replace: `const { term, commitIndex: index } = turn.state
  if (isKnown || index < role.noopIndex) return addPendingRead(turn, role, from, message.ticket)
  return send(turn, from, { type: 'readIndexReply', term, ticket: message.ticket, index })`,
    setting: twoLeaders,
  },
  {
    name: 'read-by-an-earlier-round',
    known: ['bug 21', 'bug 20'],
    defect: 'A read is released by answers to the heartbeat before it.',
    file,
    find: 'afterRound: leader.round, round }',
    replace: 'afterRound: leader.round, round: leader.round }',
  },
  {
    name: 'within-counts-from-the-answer',
    known: ['bug 20', 'F8'],
    defect:
      'How old a state may be counts from when it was confirmed, not from when that was asked for.',
    file: 'node/calls/reads/quorumReads.ts',
    find: 'this.#confirmedAt = Math.max(this.#confirmedAt, sentAt)',
    replace:
      'this.#confirmedAt = Math.max(this.#confirmedAt, sentAt < 0 ? sentAt : this.clock.now())',
    setting: lateAnswers,
  },
  {
    name: 'at-least-what-is-in-the-log',
    known: ['bug 23'],
    defect: 'A query that waits for an entry is answered once the entry is in the log.',
    file: 'node/calls/reads/createQuery.ts',
    find: 'state.appliedIndex >= index',
    replace: 'state.log.lastIndex >= index',
    setting: { ...lateAnswers, seconds: 3, workload: { clients: 12, think: 10, keys: 1 } },
  },
]
