import { describe, expect, it } from 'vitest'
import { checkStep } from '../../../lib/protocol/invariants.ts'
import { append, compact, truncate } from '../../../lib/protocol/log.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import type { State } from '../../../lib/protocol/state.ts'
import { reduce } from '../../../lib/protocol/step.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { logOf } from './harness/entries.ts'
import { leader, proposal } from './harness/server.ts'

// The leader of term 2 has committed and applied entry 3, and is saving entries 4 and 5.
const server = leader({ log: [1, 1] })
server.receive('b', { type: 'appended', term: 2, match: 3 })
server.take({ type: 'applied', index: 3, batches: [] }, proposal(1, 'x'))
server.take(proposal(2, 'y'))
const sound = server.take()
const { log, members, snapshots, pendingSaves } = sound.state

interface Fault extends Partial<Step> {
  readonly from?: Partial<State>
  readonly to?: Partial<State>
}

const always = (change: Partial<State>): Fault => ({ from: change, to: change })
const sending = (message: Message): Fault => ({ send: [{ from: 'a', to: 'b', message }] })
const matching = (id: string, match: number): Fault => {
  const progress = server.leader.progress.map((it) => (it.id === id ? { ...it, match } : it))
  return { to: { role: { ...server.leader, progress } } }
}
const meta = { index: 4, term: 2, members }
const request = {
  type: 'requestVote',
  term: 2,
  pre: false,
  handedOver: false,
  lastIndex: 4,
  lastTerm: 2,
} as const

const IN_PRODUCTION: [string, Fault][] = [
  ['the term decreases', { to: { term: 1 } }],
  ['the commit index decreases', { to: { commitIndex: 2 } }],
  ['the applied index decreases', { to: { appliedIndex: 2 } }],
  ['the vote changes', { to: { vote: 'b' } }],
  ["a leader's log shrinks", { to: { log: truncate(log, 4) } }],
  ['the commit index passes the log', { to: { commitIndex: 6 } }],
  ['the state machine gets an uncommitted entry', { to: { applyingIndex: 4 } }],
  ['the log has an entry of a later term', { to: { log: append(log, logOf([3], 6)) } }],
  ['a snapshot covers an uncommitted entry', { to: { snapshots: { ...snapshots, latest: meta } } }],
  ['the log drops an entry', { to: { log: compact(log, 1) } }],
  ['the term or the vote is not saved', { to: { term: 3 } }],
  ['the term or the vote is not saved', { from: { vote: undefined } }],
  ['the log is not saved', { to: { log: append(log, logOf([2], 6)) } }],
  ['entries are acknowledged before', sending({ type: 'appended', term: 2, match: 4 })],
  ['entries are acknowledged before', { send: pendingSaves[0]!.afterSave }],
  ['a vote is sent before', sending({ type: 'vote', term: 2, pre: false, granted: true })],
  ['a vote is sent before', sending(request)],
]

const IN_TESTS: [string, Fault][] = [
  ['a committed entry is replaced', { to: { log: append(truncate(log, 2), logOf([1, 2, 2], 3)) } }],
  [
    'the state machine gets entries before',
    {
      committed: logOf([2], 3),
      to: { snapshots: { ...snapshots, restoring: { meta, end: 0, isBusy: true } } },
    },
  ],
  ['the state machine gets entries out of order', { committed: [...logOf([1]), ...logOf([2], 3)] }],
  [
    'the vote goes to a candidate whose log is behind',
    {
      from: { vote: undefined },
      to: { vote: 'b' },
      save: { type: 'save', sequence: 9, term: 2, vote: 'b', batches: [] },
      events: [{ type: 'received', at: 0, envelope: { from: 'b', to: 'a', message: request } }],
    },
  ],
  ['a leader has not voted for itself', always({ vote: 'b' })],
  ['a leader has no entry of its own term', always({ term: 3 })],
  ["a follower's progress passes the log", matching('b', 6)],
  ['a leader counts its own entries', matching('a', 4)],
  [
    'a leader commits an entry of an earlier term',
    { from: { commitIndex: 1 }, to: { commitIndex: 2, applyingIndex: 2 } },
  ],
  ['a leader commits an entry that no quorum has', { to: { commitIndex: 4 } }],
  ['a message has a later term', sending({ type: 'timeoutNow', term: 3 })],
  [
    'a message calls an uncommitted entry',
    sending({ type: 'heartbeat', term: 2, commit: 4, commitTerm: 2, round: 1 }),
  ],
  ['a save counts as done', { to: { pendingSaves: pendingSaves.slice(1) } }],
  ['a message waits for an earlier save', { to: { pendingSaves: pendingSaves.toReversed() } }],
]

const checking = ({ from, to, ...effects }: Fault, checksAllInvariants: boolean) => {
  const config = { ...sound.state.config, checksAllInvariants }
  const state = { ...sound.state, ...to, config }
  return () => checkStep({ ...sound.state, ...from }, { ...sound, ...effects, state })
}

describe('the invariants of a step', () => {
  it('pass a sound step', () => {
    expect(checking({}, true)).not.toThrow()
  })

  it.each(IN_PRODUCTION)('stop any server if %s', (text, fault) => {
    expect(checking(fault, false)).toThrow(`false step: ${text}`)
  })

  it.each(IN_TESTS)('stop only a server under test if %s', (text, fault) => {
    expect(checking(fault, true)).toThrow(`false step: ${text}`)
    expect(checking(fault, false)).not.toThrow()
  })

  it('keep the reducer from returning a false step', () => {
    expect(() => reduce({ ...sound.state, applyingIndex: 4 }, [])).toThrow(
      expect.objectContaining({ code: 'invariant' }),
    )
  })
})
