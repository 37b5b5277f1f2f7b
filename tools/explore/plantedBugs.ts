import { shortcuts } from '../mutants/shortcuts.ts'
import { bounded, type Bounds } from './bounds.ts'
import type { Waypoint } from './explore.ts'
import type { Invariant } from './invariants.ts'
import type { Bug } from './plantBug.ts'
import { both, commits, hasForgotten, isAcknowledged, leads } from './waypoints.ts'

/** A bug, the smallest bounds that reveal it, and the invariants that it violates. */
export interface PlantedBug extends Bug {
  readonly name: string
  readonly bounds: Bounds
  /** Waypoints, for bugs that are too deep for a search from the start. */
  readonly via?: readonly Waypoint[]
  readonly watch: readonly Invariant[]
}

/** Figure 8 (b) of the paper: two servers have led without reaching any other. */
const figure8 = {
  a: { term: 2, log: [1] },
  b: { term: 2, vote: 'b', log: [2] },
  c: { term: 2, vote: 'b', log: [] },
}

/** Takes the bug from the mutant of that name, so that both plant the same text. */
function inShortcuts(name: string, bounds: Partial<Bounds>, invariant: Invariant): PlantedBug {
  const mutant = shortcuts.find((it) => it.name === name)
  if (mutant === undefined) throw new Error(`tools/mutants/shortcuts.ts has no mutant ${name}`)
  return {
    name,
    text: mutant.find,
    by: mutant.replace,
    bounds: bounded({ messages: 1, preVote: false, shortcuts: true, ...bounds }),
    watch: [invariant],
  }
}

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: 'a vote that is sent before it is on disk',
    text: 'return sendAfterSave(update(voted, { lastContact: turn.at }), from, vote)',
    by: 'return send(update(voted, { lastContact: turn.at }), from, vote)',
    bounds: bounded({ terms: 1, crashes: 1, messages: 2, preVote: false }),
    watch: ['election safety'],
  },
  {
    name: 'a candidate that asks for votes before its own is on disk',
    text: "requestVotes(voting, term, isTransfer ? 'transfer' : 'election', sendAfterSave)",
    by: "requestVotes(voting, term, 'election', send)",
    bounds: bounded({ terms: 1, crashes: 1, messages: 2, preVote: false }),
    watch: ['durable before sent'],
  },
  {
    name: 'two votes in one term',
    text: 'isNewTerm || state.vote === undefined || state.vote === from',
    by: '(isNewTerm || state.vote !== from || state.vote === from)',
    bounds: bounded({ terms: 1, messages: 2, preVote: false }),
    watch: ['election safety'],
  },
  {
    name: 'a commit of an entry of an earlier term by counting its copies (Figure 8)',
    text: 'held > commitIndex && termAt(log, held) === term',
    by: 'held > commitIndex',
    bounds: bounded({ terms: 3, messages: 2, preVote: false, batchesPerAppend: 1, disks: figure8 }),
    watch: ['leader completeness'],
  },
  {
    name: 'a commit without a majority',
    text: '2 * count > values.length',
    by: '2 * count >= values.length',
    bounds: bounded({ nodes: 2, terms: 1, messages: 2, preVote: false }),
    watch: ['durable quorum'],
  },
  {
    name: 'an acknowledgement of an earlier term that counts',
    text: 'if (message.term < term) return replyWithTerm(turn, from, message)',
    by: `if (message.term < term && message.type === 'appended') return dispatch(turn, from, message)
      if (message.term < term) return replyWithTerm(turn, from, message)`,
    bounds: bounded({ terms: 2, crashes: 1, messages: 2, preVote: false }),
    via: [leads('a', 1), both(isAcknowledged, hasForgotten), both(isAcknowledged, leads('a', 2))],
    watch: ['durable quorum', 'leader completeness'],
  },
  {
    name: 'an acknowledgement that is sent before the entries are on disk',
    text: "return sendAfterSave(committing, from, { type: 'appended', term, match })",
    by: "return reply(committing, from, { type: 'appended', term, match })",
    bounds: bounded({ nodes: 2, terms: 1, messages: 2, preVote: false }),
    watch: ['durable quorum'],
  },
  {
    name: 'a leader that counts its own entries before they are on its disk',
    text: "return sendAfterSave(turn, config.id, { type: 'appended', term, match: log.lastIndex })",
    by: 'return appended(turn, config.id, { match: log.lastIndex } as Appended)',
    bounds: bounded({ nodes: 2, terms: 1, messages: 2, preVote: false }),
    watch: ['durable quorum'],
  },
  {
    name: 'a vote for a candidate with an older log',
    text: 'isFree && isUpToDate(request, state)',
    by: 'isFree',
    bounds: bounded({ terms: 2, messages: 2, preVote: false }),
    via: [leads('a', 1), commits('a', 1)],
    watch: ['leader completeness'],
  },
  {
    name: 'a read without a round of heartbeats',
    text: 'read.round !== undefined &&\n    read.round <= answered &&',
    by: '(read.round === undefined || read.round <= answered) &&',
    bounds: bounded({ terms: 2, messages: 2, reads: 1, preVote: false }),
    via: [
      leads('a', 1),
      commits('a', 1),
      both(leads('b', 2), leads('a', 1)),
      both(commits('b', 2), leads('a', 1)),
    ],
    watch: ['reads'],
  },
  {
    name: 'a read at a commit index from before the term',
    text: 'Math.max(turn.state.commitIndex, leader.noopIndex, leader.sharedMatch)',
    by: 'Math.max(turn.state.commitIndex, leader.sharedMatch)',
    bounds: bounded({ terms: 2, messages: 2, reads: 1, preVote: false }),
    via: [leads('a', 1), commits('a', 1), leads('b', 2)],
    watch: ['reads'],
  },
  inShortcuts('commit-announced-beyond-the-match', { nodes: 3 }, 'engine'),
  {
    ...inShortcuts(
      'two-of-four-are-a-quorum',
      { nodes: 4, entries: 1, messages: 2 },
      'durable quorum',
    ),
    via: [leads('a', 1), commits('a', 1)],
  },
  inShortcuts('early-commit-of-a-missing-entry', { nodes: 2, entries: 1 }, 'monotonicity'),
  inShortcuts('early-commit-before-the-own-disk', { nodes: 2, entries: 1 }, 'durable quorum'),
  inShortcuts('early-commit-before-the-leaders-disk', { nodes: 2, entries: 1 }, 'durable quorum'),
  inShortcuts('read-misses-an-early-commit', { nodes: 2, entries: 1, reads: 1 }, 'reads'),
  inShortcuts(
    'read-released-while-a-follower-is-ahead',
    { nodes: 2, entries: 1, reads: 1 },
    'reads',
  ),
]
