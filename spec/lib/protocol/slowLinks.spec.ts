import { expect, it } from 'vitest'
import type { Message } from '../../../lib/protocol/messages.ts'
import { heartbeat } from './harness/messages.ts'
import { follower, leader, messagesOf, proposal, type Fact } from './harness/server.ts'

const sending = (peer: string): Fact => ({
  type: 'notice',
  source: 'transport',
  code: 'peer-sending',
  message: '',
  peer,
})
const sign = (term: number): Message => ({ type: 'heartbeatReply', term, round: 0 })

it('a follower answers the arriving bytes of its leader alone', () => {
  const server = follower({ term: 1 })
  server.receive('b', heartbeat(1))
  expect(messagesOf(server.take(sending('c')))).toEqual([])
  expect(messagesOf(server.take(sending('b')), 'b')).toEqual([sign(1)])
})

it('arriving bytes do not make a follower refuse its vote', () => {
  const server = follower({ term: 1 })
  server.receive('b', heartbeat(1))
  server.now += 100
  server.take(sending('b'))
  const ask = { term: 2, pre: true, handedOver: false, lastIndex: 0, lastTerm: 0 }
  const answered = server.receive('c', { type: 'requestVote', ...ask })
  expect(messagesOf(answered)).toMatchObject([{ type: 'vote', granted: true }])
})

it('a leader stays while bytes of a follower arrive, and says so', () => {
  const server = leader()
  server.now += 200
  expect(messagesOf(server.take(sending('b')), 'b')).toEqual([sign(server.state.term)])
  server.take({ type: 'quorumTimeout' })
  expect(server.role).toBe('leader')
})

it('signs of life commit nothing, confirm no read and extend no lease', () => {
  const server = leader()
  // With leases, a server that has just started would not campaign.
  server.state = { ...server.state, config: { ...server.config, lease: 90 } }
  const { term } = server.state
  server.receive('b', { type: 'appended', term, match: 1 })
  server.take(proposal(1, 'x'), { type: 'read', ticket: 2 }, { type: 'heartbeatTimeout' })
  server.saveAll()
  const { leaseEnd } = server.leader
  for (const id of 'bc') {
    server.take(sending(id))
    server.receive(id, sign(term))
  }
  expect(server.state.commitIndex).toBe(1)
  expect(server.leader).toMatchObject({ leaseEnd, reads: [{ ticket: 2 }] })
})

it('a follower repeats a large batch only when its leader no longer says that it arrives', () => {
  const server = follower({ term: 1, forward: true })
  server.receive('b', heartbeat(1))
  server.take(proposal(1, 'x'.repeat(20_000)))
  const copiesAfter = (...messages: Message[]): number => {
    server.now += 50
    return messagesOf(server.receive('b', ...messages)).filter(({ type }) => type === 'forward')
      .length
  }
  for (let i = 0; i < 10; i++) expect(copiesAfter(heartbeat(1), sign(1))).toBe(0)
  const copies = Array.from({ length: 8 }, () => copiesAfter(heartbeat(1)))
  expect(copies).toEqual([0, 0, 0, 1, 0, 0, 0, 1])
})
