import { describe, expect, it } from 'vitest'
import { OutsideCluster } from '../../../../lib/protocol/errors.ts'
import type { Message } from '../../../../lib/protocol/messages.ts'
import { append, ask, askAhead, heartbeat, vote } from '../harness/messages.ts'
import {
  BANK,
  command,
  elect,
  firstEntry,
  receive,
  NONE,
  sentBy,
  saveAll,
  SHOP,
  started,
  START,
  unconfirmed,
  directoryOf,
} from './script.ts'
import type { Server } from '../harness/server.ts'

/** Starts a server of the cluster `SHOP`. */
const shopServer = (id = 'a'): Server => started(id, 'abc', directoryOf(id, SHOP))

const LATER = START + 500

describe('a follower (rule 3)', () => {
  it('a follower learns from its leader that the identity is confirmed, and saves it', () => {
    const member = started('a', 'abc', directoryOf('a', unconfirmed(SHOP)))
    receive(member, 'b', unconfirmed(SHOP), heartbeat(1))
    expect(member.disk.pending).toEqual([])
    receive(member, 'b', SHOP, heartbeat(1))
    saveAll(member)
    expect(member.disk.identity).toMatchObject(SHOP)
  })

  it('a follower confirms its identity only on the word of its leader', () => {
    const member = started('a', 'abc', directoryOf('a', unconfirmed(SHOP)))
    receive(member, 'b', SHOP, ask(2, 1, 1), LATER)
    expect(member.state.cluster.identity).toEqual(unconfirmed(SHOP))
  })

  it('a follower never replaces its identity by another one', () => {
    const member = shopServer()
    for (const identity of [BANK, unconfirmed(BANK), NONE]) {
      receive(member, 'b', identity, append(5, [0, 0], [firstEntry(BANK, 'abc', 5)]))
    }
    saveAll(member)
    expect(member.state).toMatchObject({
      term: 1,
      log: { lastIndex: 2 },
      cluster: { identity: SHOP },
    })
  })
})

describe('a message (rule 4)', () => {
  it('a message carries the identity of its sender only once that is on disk', () => {
    const member = started('a', 'abc')
    expect(sentBy(receive(member, 'b', SHOP, heartbeat(1)))).toEqual([])
    expect(member.state.cluster.identity).toEqual(SHOP)
    expect(member.state.cluster.identityOnDisk).toEqual(NONE)
    const replies = saveAll(member).flatMap((step) => sentBy(step, 'b'))
    expect(replies).toMatchObject([
      { type: 'readIndex' },
      { type: 'heartbeatReply', term: 1, round: 1 },
    ])
    expect(member.state.cluster.identityOnDisk).toEqual(SHOP)
  })
})

/** One message of each type, which would change something if it came from the own cluster. */
const messages: readonly Message[] = [
  ask(9, 9, 9),
  askAhead(9, 9, 9),
  vote(9, false),
  append(9, [0, 0], [firstEntry(BANK, 'abc', 9)], 1),
  heartbeat(9),
  { type: 'appended', term: 9, match: 2 },
  { type: 'heartbeatReply', term: 9, round: 1 },
]

describe('a server of another cluster (rule 5)', () => {
  it.each(messages)('a server ignores $type from another cluster', (message) => {
    const member = shopServer()
    const before = member.state
    const step = receive(member, 'b', BANK, message, LATER)
    expect(step).toMatchObject({ send: [], save: undefined })
    expect(member.state).toMatchObject({ term: 1, vote: undefined, role: before.role })
    expect(member.state.log).toBe(before.log)
  })

  it('a vote from another cluster does not count for a candidate', () => {
    const member = shopServer()
    expect(() => elect(member, 'bc', BANK)).toThrow('a is not elected')
  })

  it('a server remembers that it met another cluster, with its identity', () => {
    const member = shopServer()
    receive(member, 'b', BANK, vote(1))
    receive(member, 'c', SHOP, vote(1))
    receive(member, 'd', NONE, ask(1))
    expect([...member.state.cluster.otherClusters]).toEqual([['b', BANK.id]])
  })
})

describe.each([NONE, unconfirmed(BANK)])(
  'a server without a confirmed identity (rule 6): %o',
  (identity) => {
    it('a server without an identity gets no vote, however long its log is, but its term counts', () => {
      const member = shopServer()
      const step = receive(member, 'b', identity, ask(9, 9, 9), LATER)
      expect(sentBy(step, 'b')).toEqual([vote(9, false)])
      expect(member.state).toMatchObject({ term: 9, vote: undefined })
    })

    it('a server without an identity raises no term by a pre-vote, or while the others hear from a leader', () => {
      const member = shopServer()
      const asked = receive(member, 'b', identity, askAhead(9, 9, 9), LATER)
      expect(sentBy(asked, 'b')).toEqual([{ ...vote(1, false), pre: true }])
      receive(member, 'c', SHOP, heartbeat(1), LATER)
      expect(sentBy(receive(member, 'b', identity, ask(9, 9, 9), LATER + 1))).toEqual([])
      expect(member.state.term).toBe(1)
    })

    it('the vote of a server without an identity counts for a candidate', () => {
      const member = shopServer()
      elect(member, 'b', identity)
      expect(member.state).toMatchObject({ term: 2, role: { type: 'leader' } })
    })

    it('the reply of a server without an identity to a heartbeat reports a later term, and confirms nothing', () => {
      const member = shopServer()
      elect(member, 'b', identity)
      const { state } = member
      receive(member, 'b', identity, { type: 'heartbeatReply', term: 2, round: 1 }, LATER)
      expect(member.state).toBe(state)
      receive(member, 'b', identity, { type: 'heartbeatReply', term: 9, round: 0 }, LATER)
      expect(member.state).toMatchObject({ term: 9, role: { type: 'follower' } })
    })

    const taken: readonly Message['type'][] = ['requestVote', 'vote', 'heartbeatReply']
    it.each(messages.filter(({ type }) => !taken.includes(type)))(
      'other messages of a server without an identity are ignored: $type',
      (message) => {
        const member = shopServer()
        const before = member.state
        receive(member, 'b', identity, message, LATER)
        expect(member.state).toBe(before)
      },
    )
  },
)

describe('a log that holds no command (rule 7)', () => {
  const replaced = (): Server => started('a', 'abc', directoryOf('a', unconfirmed(BANK)))

  it('a log without commands is dropped when a leader with another identity appears', () => {
    const member = replaced()
    const { save, send } = receive(member, 'b', SHOP, append(2, [1, 1], [command(2, 2)], 2))
    expect(save).toMatchObject({ reset: { index: 0, term: 0 }, batches: [] })
    // The server must not acknowledge entries of the log that it dropped.
    expect(send).toEqual([])
    expect(member.state).toMatchObject({ commitIndex: 0, log: { lastIndex: 0 } })
    saveAll(member)
    expect(member.disk.directory.batches).toEqual([])
  })

  it('a log without commands is off the disk before the new identity is accepted', () => {
    const member = replaced()
    receive(member, 'b', SHOP, heartbeat(2))
    const early = receive(member, 'b', SHOP, append(2, [0, 0], [firstEntry(SHOP)], 1))
    expect(early).toMatchObject({ save: undefined, send: [] })
    expect(member.state.cluster.identity).toEqual(NONE)
    saveAll(member)
    receive(member, 'b', SHOP, append(2, [0, 0], [firstEntry(SHOP)], 1))
    saveAll(member)
    expect(member.disk.directory).toMatchObject({ batches: [firstEntry(SHOP)], identity: SHOP })
  })

  it('a log without commands stays if the leader has the same identity, or if only a follower has another one', () => {
    const member = replaced()
    receive(member, 'b', SHOP, vote(1))
    receive(member, 'c', unconfirmed(BANK), heartbeat(1))
    expect(member.state.log.lastIndex).toBe(1)
  })

  it('a log without commands stays while its own leader is active in the same term', () => {
    const member = replaced()
    receive(member, 'c', unconfirmed(BANK), heartbeat(2))
    receive(member, 'b', SHOP, heartbeat(2))
    expect(member.state).toMatchObject({ log: { lastIndex: 1 }, role: { leader: 'c' } })
  })
})

describe('a server that another cluster lists as a member', () => {
  const beat = (member: Server, ms: number) => receive(member, 'b', BANK, heartbeat(1), START + ms)

  it('a server that another cluster lists stops after a second without a message from its own cluster', () => {
    const member = shopServer()
    beat(member, 0)
    beat(member, 999)
    expect(() => beat(member, 1_000)).toThrow(OutsideCluster)
    expect(() => beat(member, 1_000)).toThrow(
      'the directory of a belongs to cluster aaaaaaaa…, and b leads cluster bbbbbbbb…',
    )
  })

  it('a server that another cluster lists continues while it hears from its own cluster', () => {
    const member = shopServer()
    beat(member, 0)
    receive(member, 'c', SHOP, vote(1), START + 500)
    beat(member, 1_400)
    beat(member, 2_399)
    expect(() => beat(member, 2_400)).toThrow(OutsideCluster)
  })

  it('a server that another cluster lists continues if it has a leader, or is the leader', () => {
    const follower = shopServer()
    receive(follower, 'c', SHOP, heartbeat(1))
    const leader = shopServer()
    elect(leader, 'c', SHOP)
    for (const member of [follower, leader]) {
      for (let ms = 500; ms < 5_000; ms += 500) beat(member, ms)
      expect(member.state.cluster.identity).toEqual(SHOP)
    }
  })

  it('a server continues if only a follower or a candidate of another cluster contacts it', () => {
    const member = shopServer()
    for (let ms = 0; ms < 5_000; ms += 500) receive(member, 'b', BANK, ask(9), START + ms)
    expect(member.state.term).toBe(1)
  })
})
