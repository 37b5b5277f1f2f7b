import { describe, expect, it } from 'vitest'
import { heartbeat } from './harness/messages.ts'
import { follower, leader, messagesOf, precandidate } from './harness/server.ts'

describe('several reads at once', () => {
  const reply = (ticket: number, index: number) =>
    ({ type: 'readIndexReply', term: 1, ticket, index }) as const

  it('of one follower are all noted, and all answered', () => {
    const server = leader({ voters: 'ab', shortcuts: false })
    server.receive('b', { type: 'appended', term: 1, match: 1 })
    for (const ticket of [7, 8]) server.receive('b', { type: 'readIndex', term: 1, ticket })
    server.take({ type: 'heartbeatTimeout' })
    const { round } = server.leader
    const step = server.receive('b', { type: 'heartbeatReply', term: 1, round })
    expect(messagesOf(step)).toMatchObject([reply(7, 1), reply(8, 1)])
  })

  it('stay pending when another one is confirmed', () => {
    const server = follower({ log: [1] })
    server.receive('b', heartbeat(1))
    for (const ticket of [7, 8]) server.take({ type: 'read', ticket })
    server.receive('b', reply(7, 1))
    const again = { type: 'readIndex', term: 1, ticket: 8 }
    expect(messagesOf(server.receive('b', heartbeat(1)))).toContainEqual(again)
    expect(server.state.role).toMatchObject({ pendingReads: [8] })
  })

  it('are answered each when its own index is applied', () => {
    const server = follower({ log: [1, 1] })
    server.receive('b', heartbeat(1))
    for (const ticket of [7, 8]) server.take({ type: 'read', ticket })
    server.receive('b', reply(7, 1), reply(8, 2))
    const answersAt = (index: number) =>
      server.take({ type: 'applied', index, batches: [] }).answers
    expect(answersAt(1)).toEqual([{ type: 'readable', ticket: 7 }])
    expect(answersAt(2)).toEqual([{ type: 'readable', ticket: 8 }])
  })

  it('of followers are not answered to local callers when the leader steps down', () => {
    const server = leader()
    server.receive('b', { type: 'readIndex', term: 1, ticket: 7 })
    server.take({ type: 'read', ticket: 8 })
    expect(server.receive('c', heartbeat(2)).answers).toEqual([
      { type: 'unreadable', ticket: 8, leader: undefined },
    ])
  })

  it('are never pending at a candidate, so the end of a campaign answers none', () => {
    expect(precandidate().receive('b', heartbeat(1)).answers).toEqual([])
  })
})
