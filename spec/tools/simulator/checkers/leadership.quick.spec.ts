import { describe, expect, it } from 'vitest'
import type { Event } from '../../../../lib/protocol/events.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import type { Message } from '../../../../lib/protocol/messages.ts'
import type { Answer } from '../../../../lib/protocol/turn.ts'
import { preVoteRequired } from '../../../../tools/simulator/checkers/raft/preVoteRequired.ts'
import { readIndexSafety } from '../../../../tools/simulator/checkers/raft/readIndexSafety.ts'
import { checkQuorum } from '../../../../tools/simulator/checkers/raft/checkQuorum.ts'
import { electedByMajority } from '../../../../tools/simulator/checkers/raft/electedByMajority.ts'
import type { Observation } from '../../../../tools/simulator/checkers/observation.ts'
import { randomizedTimeouts } from '../../../../tools/simulator/checkers/raft/randomizedTimeouts.ts'
import { diskStallStepDown } from '../../../../tools/simulator/checkers/raft/diskStallStepDown.ts'
import { batchOf, config as turnConfig, disk, ended, judge, leader, turn } from './support.ts'

const from = (id: string, message: Message): Event => ({
  type: 'received',
  at: 0,
  envelope: { from: id, to: 'a', message },
})
const reply = (round: number, term = 1): Message => ({ type: 'heartbeatReply', term, round })
const heartbeat = (round: number): Message => ({
  type: 'heartbeat',
  term: 1,
  commit: 0,
  commitTerm: 0,
  round,
})

describe('elected by majority: a leader has a majority of durable votes (§5.2)', () => {
  const leads = (id: string, term: number) => turn(id, { term, role: leader })

  it('a leader passes whose voters have saved their votes, and moved on since', () => {
    const run = [disk('a', 1, 'a'), disk('b', 1, 'a'), disk('b', 2, 'c'), leads('a', 1)]
    expect(judge(electedByMajority, run)).toEqual([])
  })

  const votes = (term: number): Message => ({ type: 'vote', term, pre: false, granted: true })

  it('a leader passes whose voter had a later term on disk when it voted', () => {
    const gives = turn('b', { term: 2, says: [['a', votes(1)]] })
    expect(
      judge(electedByMajority, [disk('a', 1, 'a'), disk('b', 2, 'b'), gives, leads('a', 1)]),
    ).toEqual([])
  })

  it('a leader is reported whose voter voted before the vote was on disk [bug 1]', () => {
    const gives = turn('b', { term: 1, says: [['a', votes(1)]] })
    const run = [disk('a', 1, 'a'), gives, disk('b', 2, 'b'), leads('a', 1)]
    expect(judge(electedByMajority, run)).toHaveLength(1)
  })

  it.each([
    ['one vote of three', [disk('a', 1, 'a'), disk('b', 1, undefined)]],
    ['votes of different terms [bug 66]', [disk('a', 2, 'a'), disk('b', 1, 'a')]],
    ['votes for another', [disk('a', 2, 'a'), disk('b', 2, 'c')]],
    ['the same vote twice', [disk('a', 2, 'a'), disk('a', 2, 'a')]],
    ['the vote of a non-member', [disk('a', 2, 'a'), disk('z', 2, 'a')]],
  ])('a leader with %s is reported once', (_, votes) => {
    expect(judge(electedByMajority, [...votes, leads('a', 2), leads('a', 2)])).toHaveLength(1)
  })
})

describe('pre-vote required: a majority agrees before a term rises (thesis §9.6)', () => {
  const yes = (term: number, granted = true, pre = true): Message => ({
    type: 'vote',
    term,
    pre,
    granted,
  })
  const campaigns = (term: number, events: readonly Event[] = [], life = 1) =>
    turn('a', { term, role: { type: 'candidate', votes: new Map() }, events, life })
  const hears = (...events: readonly Event[]) => turn('a', { events })

  it('a candidate passes with pre-votes of a majority, in any order', () => {
    const run = [
      campaigns(1, [from('b', yes(1))]),
      campaigns(1),
      hears(from('b', yes(9))),
      hears(from('c', yes(2))),
      campaigns(2),
    ]
    expect(judge(preVoteRequired, run)).toEqual([])
  })

  const handsOver: Message = { type: 'timeoutNow', term: 1 }

  it('a candidate passes to which the leader transfers the leadership (§3.10)', () => {
    expect(judge(preVoteRequired, [campaigns(2, [from('b', handsOver)])])).toEqual([])
  })

  it.each([
    ['gets the leadership from a leader of another term', [campaigns(3, [from('b', handsOver)])]],
    ['has no pre-votes', [campaigns(1)]],
    ['was refused [F2]', [hears(from('b', yes(1, false))), campaigns(1)]],
    ['has pre-votes for another term', [hears(from('b', yes(2))), campaigns(1)]],
    ['has pre-votes for its last election', [campaigns(1, [from('b', yes(1))]), campaigns(2)]],
    ['counts a vote as a pre-vote', [hears(from('b', yes(1, true, false))), campaigns(1)]],
    ['has pre-votes of its last incarnation', [hears(from('b', yes(1))), campaigns(1, [], 2)]],
  ])('a candidate is reported that %s', (_, run) => {
    expect(judge(preVoteRequired, run)).toHaveLength(1)
  })
})

describe('check quorum: a leader steps down after twice the longest timeout (thesis §6.2)', () => {
  /** The longest election timeout is 2 ms here. A gap of more than 0.5 ms counts as a pause. */
  const leads = (at: number, ...events: readonly Event[]) =>
    turn('a', { at, term: 1, role: leader, events })
  const every = (step: number, end: number): Observation[] =>
    Array.from({ length: Math.floor(end / step) + 1 }, (_, i) => leads(i * step))

  it('a leader passes that hears from a majority, steps down in time, or was suspended', () => {
    const heard = every(0.5, 8).map((_, i) => leads(i * 0.5, from('b', reply(i))))
    expect(judge(checkQuorum, heard)).toEqual([])
    expect(judge(checkQuorum, [...every(0.5, 4), turn('a', { at: 4.5 })])).toEqual([])
    expect(judge(checkQuorum, [leads(0), leads(1_000), leads(2_000)])).toEqual([])
  })

  it('a leader is reported that keeps leading without a majority [bug 71]', () => {
    expect(judge(checkQuorum, every(0.5, 4.5))).toEqual([
      expect.stringMatching(/still leads term 1/),
    ])
  })

  it('a leader is reported that gets messages only of another term', () => {
    const run = every(0.5, 4.5).map((_, i) => leads(i * 0.5, from('b', reply(i, 0))))
    expect(judge(checkQuorum, run)).toHaveLength(1)
  })
})

describe('read index safety: a majority replies to a heartbeat that follows the read (thesis §6.4)', () => {
  const read = (ticket: number): Event => ({ type: 'read', at: 0, ticket })
  const readable = (ticket: number): Answer => ({ type: 'readable', ticket })
  const asks: Event = from('c', { type: 'readIndex', term: 1, ticket: 7 })
  const tells: Message = { type: 'readIndexReply', term: 1, ticket: 7, index: 1 }
  const leads = (told: Parameters<typeof turn>[1]) => turn('a', { term: 1, role: leader, ...told })
  const sendsRound = (round: number, ...events: readonly Event[]) =>
    leads({ events, says: [['b', heartbeat(round)]] })

  it('confirmed reads pass, of the leader and of a follower', () => {
    const run = [
      sendsRound(1, read(1)),
      leads({ events: [asks] }),
      leads({ events: [from('b', reply(1))], answers: [readable(1)] }),
      sendsRound(2),
      leads({ events: [from('b', reply(2))], says: [['c', tells]] }),
    ]
    expect(judge(readIndexSafety, run)).toEqual([])
  })

  it('a confirmed read passes that waits for the machine while the members change', () => {
    const run = [
      sendsRound(1, read(1)),
      leads({ events: [from('b', reply(1))] }),
      leads({ members: initialConfiguration(['a', 'c', 'd']), answers: [readable(1)] }),
    ]
    expect(judge(readIndexSafety, run)).toEqual([])
  })

  it.each([
    ['without confirmation', [sendsRound(1, read(1)), leads({ answers: [readable(1)] })]],
    [
      'after a reply to the heartbeat before it [bug 21]',
      [
        sendsRound(1),
        leads({ events: [read(1)] }),
        leads({ events: [from('b', reply(1))], answers: [readable(1)] }),
      ],
    ],
    [
      'after a reply of an earlier term',
      [sendsRound(1, read(1)), leads({ events: [from('b', reply(1, 0))], answers: [readable(1)] })],
    ],
    [
      "of a follower's, by the heartbeat before it [bug 67]",
      [
        sendsRound(1),
        leads({ events: [asks] }),
        leads({ events: [from('b', reply(1))], says: [['c', tells]] }),
      ],
    ],
  ])('a read is reported that is answered %s', (_, run) => {
    expect(judge(readIndexSafety, run)).toHaveLength(1)
  })

  const lease = 10
  const leased = (at: number, told: Parameters<typeof leads>[0]) => leads({ at, lease, ...told })
  const answered = { events: [from('b', reply(1))] }
  const reads = { events: [read(1)], answers: [readable(1)] }
  const sends = (message: Message) => ({ says: [['b', message]] as const })

  it('a read passes within a lease that starts when the heartbeat is sent', () => {
    const run = [leased(1, sends(heartbeat(1))), leased(5, answered), leased(10, reads)]
    expect(judge(readIndexSafety, run)).toEqual([])
  })

  it('a read passes within a lease that starts when the leader is a majority alone', () => {
    const run = [leased(1, { members: initialConfiguration(['a']) }), leased(10, reads)]
    expect(judge(readIndexSafety, run)).toEqual([])
  })

  it.each<[string, Observation[]]>([
    [
      'after the lease from its time as the only voter',
      [leased(1, { members: initialConfiguration(['a']) }), leased(11, reads)],
    ],
    [
      'after its lease [bug 24]',
      [leased(1, sends(heartbeat(1))), leased(5, answered), leased(11, reads)],
    ],
    [
      'after a transfer has started',
      [
        leased(1, sends(heartbeat(1))),
        leased(5, answered),
        leased(6, sends({ type: 'timeoutNow', term: 1 })),
        leased(7, reads),
      ],
    ],
    [
      'within a lease after another leader was elected',
      [
        leased(1, sends(heartbeat(1))),
        leased(5, answered),
        turn('b', { term: 2, role: leader }),
        leased(7, reads),
      ],
    ],
  ])('a read with a lease is reported that is answered %s', (_, run) => {
    expect(judge(readIndexSafety, run)).toHaveLength(1)
  })
})

describe('randomized timeouts: election timeouts differ (§5.2) [bug 53]', () => {
  /** Election timeouts between 1 ms and 2 ms, on one server after the other. */
  const silent = (...silences: readonly number[]): Observation[] => [
    ...silences.flatMap((silence, life) => [
      turn('a', { life, lastContact: 10 }),
      turn('a', { life, events: [{ type: 'electionTimeout', at: 10 + silence }] }),
    ]),
    ended,
  ]
  const many = (silence: (i: number) => number) =>
    silent(...Array.from({ length: 20 }, (_, i) => silence(i)))

  it('timeouts pass that differ, are few, or belong to a suspended server', () => {
    expect(
      judge(
        randomizedTimeouts,
        many((i) => 1 + i / 20),
      ),
    ).toEqual([])
    expect(judge(randomizedTimeouts, silent(1.5, 1.5, 1.5))).toEqual([])
    expect(
      judge(
        randomizedTimeouts,
        many(() => 50),
      ),
    ).toEqual([])
  })

  it('timeouts are reported that are all or almost all equal', () => {
    expect(
      judge(
        randomizedTimeouts,
        many(() => 1.5),
      ),
    ).toHaveLength(1)
    expect(
      judge(
        randomizedTimeouts,
        many((i) => (i % 6 === 0 ? 1.9 : 1.5 + i / 1_000)),
      ),
    ).toHaveLength(1)
  })
})

describe('step down on disk stall: a leader steps down if the others commit without its disk', () => {
  const config = { ...turnConfig, diskStall: 100 }
  const asks = (sequence: number, at: number, index?: number) => {
    const batches = index === undefined ? [] : [batchOf(index, 1, 'x')]
    const save: Save = { type: 'save', sequence, term: 1, vote: 'a', batches }
    return turn('a', { config, at, role: leader, save })
  }
  const saved = (sequence: number, at: number): Event => ({ type: 'saved', at, sequence, term: 1 })
  const leads = (at: number, commitIndex: number, ...events: readonly Event[]) =>
    turn('a', { config, at, role: leader, commitIndex, events })

  it.each([
    ['whose disk is slow, but within the limit', [asks(1, 0, 1), leads(99, 1)]],
    ['whose disk has responded', [asks(1, 0, 1), leads(99, 1, saved(1, 99)), leads(500, 1)]],
    ['without which nothing is committed', [asks(1, 0, 2), leads(500, 1)]],
    ['that has saved no entries', [asks(1, 0), leads(500, 1)]],
  ])('a leader passes %s', (_, run) => {
    expect(judge(diskStallStepDown, run)).toEqual([])
  })

  it('a follower with a stalled disk passes', () => {
    const role = { type: 'follower', leader: 'b', pendingReads: [] } as const
    const follows = turn('a', { config, at: 500, role, commitIndex: 1 })
    expect(judge(diskStallStepDown, [asks(1, 0, 1), follows])).toEqual([])
  })

  it.each([
    ['keeps leading', [asks(1, 0, 1), leads(100, 1)]],
    ['keeps leading after a later save', [asks(1, 0), asks(2, 50, 1), leads(100, 1)]],
    [
      'gets a response only to an older save',
      [asks(1, 0, 1), asks(2, 0, 2), leads(100, 2, saved(1, 9))],
    ],
  ])('a leader with a stalled disk is reported that %s [F21]', (_, run) => {
    expect(judge(diskStallStepDown, run)).toHaveLength(1)
  })
})
