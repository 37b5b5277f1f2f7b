import { describe, expect, it } from 'vitest'
import { noop, pack, type Batch } from '../../../../lib/protocol/batch.ts'
import { append, emptyLog, type Log } from '../../../../lib/protocol/log.ts'
import { encodeMembers, initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Answer } from '../../../../lib/protocol/turn.ts'
import type { Members, MembershipChange } from '../../../../lib/protocol/types.ts'
import { conditionalMemberChange } from '../../../../tools/simulator/checkers/members/conditionalMemberChange.ts'
import { durableCommit } from '../../../../tools/simulator/checkers/raft/durableCommit.ts'
import { electedByMajority } from '../../../../tools/simulator/checkers/raft/electedByMajority.ts'
import { latestConfigurationUsed } from '../../../../tools/simulator/checkers/members/latestConfigurationUsed.ts'
import { overlappingMajorities } from '../../../../tools/simulator/checkers/members/overlappingMajorities.ts'
import { nonVotersNeverCampaign } from '../../../../tools/simulator/checkers/members/nonVotersNeverCampaign.ts'
import { config, disk, judge, leader, turn } from './support.ts'

const founders = initialConfiguration(['a', 'b', 'c'])
const [joint, next] = (
  [
    { voters: ['a', 'b', 'd'], outgoing: ['a', 'b', 'c'] },
    { voters: ['a', 'b', 'd'], outgoing: [] },
  ] as const
).map(({ voters, outgoing }, i): Members => ({ ...founders, index: 2 + i, voters, outgoing }))

const entry = (members: Members, term = 1): Batch => ({
  index: members.index,
  term,
  kind: 'members',
  count: 1,
  bytes: pack([encodeMembers(members)]),
})

/** An entry of a leader, followed by configurations. */
const logWith = (...all: readonly Members[]): Log =>
  append(emptyLog(), [noop(1, 1), ...all.map((members) => entry(members))])

const at = (members: Members, told: Parameters<typeof turn>[1]) =>
  turn('a', { term: 1, configurations: [members], members, ...told })

describe('latest configuration used: the last one in the log, committed or not (§6)', () => {
  it('a configuration passes that is written, and the previous one after it is truncated', () => {
    const run = [
      at(founders, { log: logWith() }),
      at(joint!, { log: logWith(joint!) }),
      at(founders, { log: logWith() }),
    ]
    expect(judge(latestConfigurationUsed, run)).toEqual([])
  })

  it.each([
    ['that waits for its commit', [at(founders, { log: logWith(joint!) })]],
    [
      'that stays after its entry is truncated [F39]',
      [at(joint!, { log: logWith(joint!) }), at(joint!, { log: logWith() })],
    ],
    ['before the last one', [at(joint!, { log: logWith(joint!, next!) })]],
  ])('a server is reported with a configuration %s', (_, run) => {
    expect(judge(latestConfigurationUsed, run)).toHaveLength(1)
  })

  it('a snapshot is reported with other members than were committed before its end [F40]', () => {
    const log = logWith(joint!, next!)
    const mark = (members: Members) => ({ index: 3, term: 1, members })
    const commits = at(next!, { log, commitIndex: 3 })
    expect(
      judge(latestConfigurationUsed, [
        commits,
        at(next!, { log, snapshots: { latest: mark(next!) } }),
      ]),
    ).toEqual([])
    const wrong = at(next!, { log, snapshots: { latest: mark(joint!) } })
    expect(judge(latestConfigurationUsed, [commits, wrong])).toHaveLength(1)
  })

  it('the initial members come from the log, not from the options of a server without one', () => {
    const supposed = initialConfiguration(['a', 'b', 'c', 'd'])
    const outsider = at(supposed, { config: { ...config, members: supposed } })
    const snapshot = { index: 1, term: 1, members: founders }
    const commits = at(founders, {
      log: logWith(),
      commitIndex: 1,
      snapshots: { latest: snapshot },
    })
    expect(judge(latestConfigurationUsed, [outsider, commits])).toEqual([])
  })
})

describe('overlapping majorities: successive configurations share a server (§6)', () => {
  const leads = (commitIndex: number, log: Log) =>
    turn('a', { term: 1, role: leader, commitIndex, log })

  it('a change by way of a joint configuration passes', () => {
    const run = [
      leads(1, logWith()),
      leads(1, logWith(joint!)),
      leads(2, logWith(joint!, next!)),
      turn('b', { term: 1, log: logWith(joint!, next!) }),
    ]
    expect(judge(overlappingMajorities, run)).toEqual([])
  })

  it.each<[string, readonly [number, Log], RegExp]>([
    ['at once', [2, logWith({ ...next!, index: 2 })], /may not overlap/],
    ['before its own first entry is committed [F30]', [0, logWith(joint!)], /before it committed/],
    ['on top of an uncommitted one [F29]', [1, logWith(joint!, next!)], /uncommitted/],
  ])('a leader is reported that changes members %s', (_, [commitIndex, log], message) => {
    const said = judge(overlappingMajorities, [leads(commitIndex, log)])
    expect(said).toHaveLength(1)
    expect(said[0]).toMatch(message)
  })
})

describe('non-voters never campaign (§6)', () => {
  const gone: Members = { ...next!, voters: ['b', 'c', 'd'] }

  it('a leader passes whose removal is not committed, and a follower without a vote', () => {
    const log = logWith(joint!, gone)
    expect(
      judge(nonVotersNeverCampaign, [at(gone, { log, commitIndex: 2, role: leader })]),
    ).toEqual([])
    expect(judge(nonVotersNeverCampaign, [at(gone, { log, commitIndex: 3 })])).toEqual([])
  })

  it('a removed leader and a candidate without a vote are reported [F33, F35]', () => {
    const log = logWith(joint!, gone)
    expect(
      judge(nonVotersNeverCampaign, [at(gone, { log, commitIndex: 3, role: leader })]),
    ).toHaveLength(1)
    const candidate = { type: 'candidate', votes: new Map() } as const
    expect(judge(nonVotersNeverCampaign, [turn('z', { term: 1, role: candidate })])).toHaveLength(1)
  })
})

describe('conditional member change', () => {
  const wants = (expected: number, ...answers: readonly Answer[]) => {
    const plan: MembershipChange = { voters: ['d'], expected }
    return turn('a', { events: [{ type: 'changeWanted', at: 0, ticket: 1, plan }], answers })
  }
  const refused: Answer = { type: 'unchanged', ticket: 1, reason: 'conflict', leader: 'a' }

  it('a conditional change passes that is met or refused', () => {
    expect(judge(conditionalMemberChange, [wants(0), wants(7, refused)])).toEqual([])
  })

  it('a conditional change is reported that is accepted without its condition', () => {
    expect(judge(conditionalMemberChange, [wants(7)])).toHaveLength(1)
    expect(
      judge(conditionalMemberChange, [wants(7, { type: 'changed', ticket: 1, index: 0 })]),
    ).toHaveLength(1)
  })
})

describe('joint configurations take two majorities (§6)', () => {
  const split: Members = { ...joint!, voters: ['d', 'e', 'f'] }
  const votes = (...ids: readonly string[]) => ids.map((id) => disk(id, 1, 'a', '1', '1'))
  const leads = at(split, { role: leader, log: logWith(split), commitIndex: 2 })

  it('a leader passes with both majorities', () => {
    const run = [...votes('a', 'b', 'd', 'e'), leads]
    expect(judge(electedByMajority, run)).toEqual([])
    expect(judge(durableCommit, run)).toEqual([])
  })

  it.each([
    ['the old voters alone', ['a', 'b', 'c', 'd']],
    ['the new voters alone', ['a', 'd', 'e', 'f']],
  ])('a leader is reported with %s', (_, ids) => {
    const run = [...votes(...ids), leads]
    expect(judge(electedByMajority, run)).toHaveLength(1)
    expect(judge(durableCommit, run)).not.toEqual([])
  })
})
