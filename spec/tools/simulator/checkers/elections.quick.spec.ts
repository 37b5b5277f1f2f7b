import { describe, expect, it } from 'vitest'
import type { Message } from '../../../../lib/protocol/messages.ts'
import { electionSafety } from '../../../../tools/simulator/checkers/raft/electionSafety.ts'
import { durableBeforeSend } from '../../../../tools/simulator/checkers/raft/durableBeforeSend.ts'
import { voteOnce } from '../../../../tools/simulator/checkers/raft/voteOnce.ts'
import { disk, follower, judge, leader, turn, wiped } from './support.ts'

const vote = (term: number, granted = true, pre = false): Message => ({
  type: 'vote',
  term,
  pre,
  granted,
})
const ask = (term: number, pre = false): Message => ({
  type: 'requestVote',
  term,
  pre,
  handedOver: false,
  lastIndex: 0,
  lastTerm: 0,
})
const acknowledge = (term: number, match: number): Message => ({ type: 'appended', term, match })

describe('election safety: at most one leader in a term (§5.2)', () => {
  const leads = (id: string, term: number, life = 1) => turn(id, { term, role: leader, life })

  it('leaders of different terms pass, however long they lead', () => {
    const run = [leads('a', 1), leads('a', 1), leads('b', 2), leads('a', 3), leads('b', 2)]
    expect(judge(electionSafety, [...run, turn('c', { term: 3, role: follower('a') })])).toEqual([])
  })

  it('two leaders in one term are reported, even if one stopped leading in between', () => {
    const run = [leads('a', 2), turn('a', { term: 3 }), leads('b', 2)]
    expect(judge(electionSafety, run)).toEqual([expect.stringMatching(/both led term 2/)])
  })

  it('a server is reported that leads the same term again after a restart', () => {
    expect(judge(electionSafety, [leads('a', 2), leads('a', 2, 2)])).toHaveLength(1)
  })
})

describe('vote once: at most one candidate in a term (§5.2)', () => {
  it('votes pass that are repeated, refused, pre-votes or of another term', () => {
    const run = [
      turn('a', { term: 1, vote: 'b' }),
      disk('a', 1, 'b'),
      turn('a', { term: 1, vote: 'b', says: [['b', vote(1)]] }),
      turn('a', { term: 1, vote: 'b', says: [['b', vote(1)]] }),
      turn('a', { term: 1, vote: 'b', says: [['c', vote(1, false)]] }),
      turn('a', { term: 1, vote: 'b', says: [['b', vote(2, true, true)]] }),
      turn('a', { term: 2, vote: undefined }),
      disk('a', 2, 'c'),
      turn('a', { term: 2, vote: 'c', life: 2, says: [['c', vote(2)]] }),
    ]
    expect(judge(voteOnce, run)).toEqual([])
  })

  it('a different vote passes after a crash that lost the first one before it was saved or sent', () => {
    const run = [turn('a', { term: 1, vote: 'b' }), turn('a', { term: 1, vote: 'c', life: 2 })]
    expect(judge(voteOnce, run)).toEqual([])
  })

  it.each([
    [
      'changes its vote in memory',
      [turn('a', { term: 1, vote: 'b' }), turn('a', { term: 1, vote: 'c' })],
    ],
    [
      'clears its vote within a term [bug 69]',
      [turn('a', { term: 1, vote: 'b' }), turn('a', { term: 1 })],
    ],
    [
      'grants two votes in messages',
      [
        turn('a', {
          says: [
            ['b', vote(1)],
            ['c', vote(1)],
          ],
        }),
      ],
    ],
    [
      'grants a vote after a crash that it had saved for another',
      [disk('a', 1, 'b'), turn('a', { life: 2, says: [['c', vote(1)]] })],
    ],
    [
      'grants a vote after it requested votes for itself',
      [turn('a', { says: [['b', ask(1)]] }), turn('a', { life: 2, says: [['c', vote(1)]] })],
    ],
    ['saves two votes', [disk('a', 1, 'b'), disk('a', 1, 'c')]],
    ['loses a vote on disk', [disk('a', 1, 'b'), disk('a', 1, undefined)]],
  ])('a server is reported that %s', (_, run) => {
    expect(judge(voteOnce, run)).toHaveLength(1)
  })

  it('a server with a wiped disk may vote again', () => {
    const run = [disk('a', 1, 'b'), wiped('a'), disk('a', 0, undefined), disk('a', 1, 'c')]
    expect(judge(voteOnce, run)).toEqual([])
  })
})

describe('durable before send: the disk has what a message states (§5.2, §5.3)', () => {
  it('messages pass that state durable data, nothing, or data of an earlier term', () => {
    const run = [
      turn('a', {
        says: [
          ['b', vote(5, false)],
          ['b', vote(5, true, true)],
          ['b', ask(5, true)],
        ],
      }),
      disk('a', 1, 'b', '1'),
      turn('a', {
        says: [
          ['b', vote(1)],
          ['b', acknowledge(1, 1)],
        ],
      }),
      disk('a', 2, 'a'),
      turn('a', {
        says: [
          ['b', ask(2)],
          ['b', vote(1)],
          ['b', acknowledge(1, 1)],
        ],
      }),
    ]
    expect(judge(durableBeforeSend, run)).toEqual([])
  })

  it.each([
    ['a vote before it is saved [bug 5]', disk('a', 1, undefined), vote(1)],
    ['a vote of a term that is not saved', disk('a', 1, 'b'), vote(2)],
    ['a vote that the disk has for another', disk('a', 1, 'c'), vote(1)],
    ['a request for votes without its own vote [bug 6]', disk('a', 1, 'a'), ask(2)],
    ['an acknowledgement of unsaved entries [bug 14]', disk('a', 1, 'b', '1'), acknowledge(1, 2)],
    ['an acknowledgement in a term that is not saved', disk('a', 1, 'b', '1'), acknowledge(2, 1)],
  ])('a message is reported before the disk has it: %s', (_, saved, message) => {
    expect(judge(durableBeforeSend, [saved, turn('a', { says: [['b', message]] })])).toHaveLength(1)
  })

  it('a message is reported of a server that never saved anything', () => {
    expect(judge(durableBeforeSend, [turn('a', { says: [['b', vote(1)]] })])).toHaveLength(1)
  })
})
