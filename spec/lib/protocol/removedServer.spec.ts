import { describe, expect, it } from 'vitest'
import { noop, pack } from '../../../lib/protocol/batch.ts'
import { needsElectionTimer } from '../../../lib/protocol/election.ts'
import { append, emptyLog } from '../../../lib/protocol/log.ts'
import { encodeMembers, initialConfiguration } from '../../../lib/protocol/members.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import { initialState, type State } from '../../../lib/protocol/state.ts'
import { reduce } from '../../../lib/protocol/step.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, Members, NodeId } from '../../../lib/protocol/types.ts'

const founders = initialConfiguration(['a', 'b'])
const without: Members = { ...initialConfiguration(['b', 'c']), index: 2 }

const config = {
  id: 'a',
  members: founders,
  electionTimeoutMin: 10,
  electionTimeoutMax: 20,
  isAdaptive: false,
  shortcuts: true,
  lease: 0,
  diskStall: 1e6,
  forward: false,
  preVote: true,
  checkQuorum: true,
  maxAppendBytes: 1000,
  maxInflightMessages: 1,
  maxInflightBytes: 1000,
  maxUncommittedBytes: 1000,
  snapshotEntries: 2,
  snapshotBytes: 1e6,
  snapshotTailBytes: 0,
}

const entry = (members: Members) => ({
  ...({ index: members.index, term: 1, kind: 'members', count: 1 } as const),
  bytes: pack([encodeMembers(members)]),
})

/** A server that is sent away by the second entry of its log, of which so much is committed. */
const away = (commitIndex: Index, change: Partial<State> = {}): State => {
  const log = append(emptyLog(), [noop(1, 1), entry(without)])
  const configurations = [founders, without]
  const read = {
    disk: { ...initialState(config).disk, isLoaded: true },
    term: 1,
    log,
    configurations,
    members: without,
    commitIndex,
  }
  return { ...initialState(config), ...read, applyingIndex: commitIndex, ...change }
}

describe('a removed server', () => {
  it('still campaigns until its removal is committed, because no other server may be able to lead', () => {
    expect(needsElectionTimer(away(1), 0)).toBe(true)
    expect(needsElectionTimer(away(2), 0)).toBe(false)
    const { state } = reduce(away(1), [{ type: 'electionTimeout', at: 100 }])
    expect(state.role.type).toBe('precandidate')
  })

  it('forgets a silent leader, and tells callers so', () => {
    const role = { type: 'follower', leader: 'b', pendingReads: [7] } as const
    const following = away(2, { role, lastContact: 50 })
    expect(needsElectionTimer(following, 60)).toBe(true)
    const early = reduce(following, [{ type: 'electionTimeout', at: 55 }])
    expect(early.state.role).toBe(role)
    const { state, answers } = reduce(following, [{ type: 'electionTimeout', at: 70 }])
    expect(state.role).toEqual({ type: 'follower', leader: undefined, pendingReads: [] })
    expect(state.term).toBe(1)
    expect(answers).toEqual([{ type: 'unreadable', ticket: 7, leader: undefined }])
    expect(needsElectionTimer(state, 70)).toBe(false)
  })
})

describe('a leader that was removed before a joint configuration', () => {
  const joint: Members = {
    ...initialConfiguration(['b', 'd']),
    index: 3,
    outgoing: ['b', 'c'],
  }
  const others = ['b', 'c', 'd']
  const heard = (state: State, say: (from: NodeId) => Message): Step =>
    reduce(
      state,
      others.map((from) => ({
        type: 'received',
        at: 101,
        envelope: { from, to: 'a', message: say(from) },
      })),
    )
  const saved = ({ state }: Step): Step =>
    reduce(state, [{ type: 'saved', at: 101, sequence: state.lastSave, term: state.term }])
  const granted = (pre: boolean) => (): Message => ({ type: 'vote', term: 2, pre, granted: true })

  /** It has won term 2, and its empty entry is the fourth. */
  function leading(): State {
    const log = append(emptyLog(), [noop(1, 1), entry(without), entry(joint)])
    const configurations = [founders, without, joint]
    const state = { ...away(1), log, configurations, members: joint }
    const asking = reduce(state, [{ type: 'electionTimeout', at: 100 }])
    const candidate = saved(heard(asking.state, granted(true)))
    return saved(heard(candidate.state, granted(false))).state
  }

  it('lets the next leader leave it, once it is committed', () => {
    const leader = leading()
    expect(leader.role.type).toBe('leader')
    const step = heard(leader, () => ({ type: 'appended', term: 2, match: 4 }))
    expect(step.state).toMatchObject({ role: { type: 'follower' }, commitIndex: 4, members: joint })
    expect(step.send.map(({ message }) => message.type)).toContain('timeoutNow')
    expect(step.save).toBeUndefined()
  })
})

describe('a server that has joined', () => {
  const joined = (commitIndex: Index): State => {
    const nobody = { ...founders, voters: [] }
    const log = append(emptyLog(), [noop(1, 1), noop(2, 1), entry({ ...without, index: 3 })])
    const configurations = [nobody, { ...without, index: 3 }]
    const config3 = { ...config, id: 'c', members: nobody }
    const read = {
      disk: { ...initialState(config).disk, isLoaded: true },
      term: 1,
      log,
      configurations,
      commitIndex,
      applyingIndex: commitIndex,
    }
    return { ...initialState(config3), ...read, members: configurations[1]! }
  }
  const applied = (index: Index) => ({ type: 'applied', at: 0, index, batches: [] }) as const

  it('takes no snapshot at an index whose members it does not know', () => {
    expect(reduce(joined(3), [applied(2)]).capture).toBeUndefined()
    expect(reduce(joined(3), [applied(3)]).capture).toBe('first')
  })
})
