import { describe, expect, it } from 'vitest'
import { isDeferrable } from '../../../lib/protocol/additions/shortcuts/deferral.ts'
import { NO_ROUND, type Message } from '../../../lib/protocol/messages.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { batchOf } from './harness/entries.ts'
import { append, heartbeat } from './harness/messages.ts'
import { follower, leader, messagesOf, proposal, received, type Server } from './harness/server.ts'

const ack = (match: number, term = 1): Message => ({ type: 'appended', term, match })
const question: Message = { type: 'readIndex', term: 1, ticket: 7 }
const sent = ({ send }: Step) => send.map(({ to, message }) => `${to} ${message.type}`)

/** The note with which a follower says that it can count. */
const offer = (): Message =>
  messagesOf(follower({ id: 'b', log: [1] }).receive('a', heartbeat(1, 1, NO_ROUND))).at(-1)!

/** A leader of term 1 with its first entry committed and applied. */
function ready(voters = 'abc', counting = ''): Server {
  const server = leader({ voters })
  for (const id of [...voters].slice(1)) server.receive(id, ack(1))
  for (const id of counting) server.receive(id, offer())
  server.take({ type: 'applied', index: 1, batches: [] })
  return server
}

describe('a commit', () => {
  it('is announced to each follower as soon as it has the entries', () => {
    const server = ready()
    server.take(proposal(1, 'x'))
    expect(sent(server.save())).toEqual([])
    expect(server.receive('b', ack(2)).send).toMatchObject([
      { to: 'b', message: heartbeat(1, 2, NO_ROUND) },
    ])
    expect(sent(server.receive('c', ack(2)))).toEqual(['c heartbeat'])
    expect(server.leader.commitUnsentSince).toBeUndefined()
  })

  it('waits for the next append while a follower has entries in flight', () => {
    const server = ready()
    for (const ticket of [1, 2]) server.take(proposal(ticket, 'x'))
    server.saveAll()
    expect(sent(server.receive('b', ack(2)))).toEqual([])
    expect(server.state.commitIndex).toBe(2)
  })

  it('gets no reply, and a reply would confirm no read', () => {
    const announced = follower({ id: 'b', voters: 'abcde', log: [1] })
    // A server that has just started asks how far it must catch up.
    expect(sent(announced.receive('a', heartbeat(1, 1, NO_ROUND)))).toEqual(['a readIndex'])
    expect(announced.state.commitIndex).toBe(1)
    const server = ready()
    server.take({ type: 'read', ticket: 7 })
    expect(server.receive('b', { type: 'heartbeatReply', term: 1, round: 0 }).answers).toEqual([])
  })
})

describe("a follower's read", () => {
  it('needs no heartbeat if it and the leader are a quorum', () => {
    expect(messagesOf(ready().receive('b', question))).toEqual([
      { type: 'readIndexReply', term: 1, ticket: 7, index: 1 },
    ])
  })

  it('needs a round of heartbeats among five', () => {
    expect(sent(ready('abcde').receive('b', question))).toEqual(
      [...'bcde'].map((id) => `${id} heartbeat`),
    )
  })

  it('waits until the leader has committed an entry of its term', () => {
    const server = leader()
    expect(sent(server.receive('b', question))).toEqual([])
    expect(sent(server.receive('c', ack(1)))).toContain('b readIndexReply')
  })
})

describe("the leader's disk", () => {
  it('is acknowledged to the followers that can count, which then need no announcement', () => {
    const server = ready('abc', 'b')
    expect(sent(server.take(proposal(1, 'x')))).toEqual(['b append', 'c append'])
    expect(server.save().send).toMatchObject([{ to: 'b', message: ack(2) }])
    expect(sent(server.receive('b', ack(2)))).toEqual([])
    expect(sent(server.receive('c', ack(2)))).toEqual(['c heartbeat'])
  })

  it('is acknowledged to nobody among five', () => {
    const server = ready('abcde', 'bcde')
    server.take(proposal(1, 'x'))
    expect(server.saveAll()).toEqual([])
  })

  it('holds back reads until the leader has committed what it has acknowledged', () => {
    const server = ready('abc', 'b')
    server.take(proposal(1, 'x'))
    server.save()
    expect(sent(server.receive('c', question))).toEqual([])
    expect(messagesOf(server.receive('b', ack(2)), 'c')).toEqual([
      { type: 'readIndexReply', term: 1, ticket: 7, index: 2 },
    ])
  })

  it("commits an entry on a follower only together with the follower's own disk", () => {
    const server = follower({ id: 'b', log: [1] })
    server.receive('a', append(1, [1, 1], [batchOf(2, 1, ['x'])], 1), ack(2))
    expect(server.state.commitIndex).toBe(1)
    server.saveAll()
    expect(server.state.commitIndex).toBe(2)
  })

  it('commits nothing on a follower whose own members need more', () => {
    const server = follower({ id: 'b', voters: 'abcde', log: [1, 1] })
    server.receive('a', heartbeat(1), ack(2))
    expect(server.state.commitIndex).toBe(0)
  })

  it('commits no entry of another term, and counts only if it is the leader', () => {
    const server = follower({ id: 'b', log: [1, 1], term: 2 })
    server.receive('a', heartbeat(2), ack(2, 2))
    expect(server.state.commitIndex).toBe(0)
    const other = follower({ id: 'b', log: [1, 1] })
    other.receive('a', heartbeat(1))
    other.receive('c', ack(2))
    expect(other.state.commitIndex).toBe(0)
  })
})

describe("the leader's acknowledgement", () => {
  const canWait = (server: Server, from: string, message: Message): boolean =>
    isDeferrable(server.state, { ...received(from, 'b', message), at: 0 })

  it('starts no step while the follower still saves, because it commits nothing yet', () => {
    const server = follower({ id: 'b', log: [1] })
    server.receive('a', heartbeat(1, 1, NO_ROUND))
    server.receive('a', append(1, [1, 1], [batchOf(2, 1, ['x'])], 1))
    expect(canWait(server, 'a', ack(2))).toBe(true)
    expect([canWait(server, 'a', ack(2, 2)), canWait(server, 'c', ack(2))]).toEqual([false, false])
    expect(server.receive('a', ack(2))).toMatchObject({ send: [], committed: [] })
    server.saveAll()
    expect(canWait(server, 'a', ack(2))).toBe(false)
  })
})
