import { describe, expect, it } from 'vitest'
import { leaderOf } from '../../lib/state.ts'
import { logOf } from './harness/entries.ts'
import { append } from './harness/messages.ts'
import { follower, leader, proposal } from './harness/server.ts'

describe('a server stops with a clear error at', () => {
  it('an acknowledgement of nothing, or of another save', () => {
    const server = follower({ log: [1] })
    const saved = { type: 'saved', sequence: 2, term: 3 } as const
    const acknowledged = 'the storage acknowledged save 2 of term 3 instead of '
    expect(() => server.take(saved)).toThrow(`${acknowledged}nothing`)
    server.receive('b', append(1, [1, 1], logOf([1], 2)))
    expect(() => server.take(saved)).toThrow(`${acknowledged}save 1 of term 1`)
  })

  it('a log that is loaded twice', () => {
    expect(() => follower().boot()).toThrow('the storage was loaded twice')
  })

  it('a log whose term is later than the stored term', () => {
    const text = 'the log ends in term 3, but the saved term is 2'
    expect(() => follower({ log: [3], term: 2 })).toThrow(text)
  })
})

describe('a server that has just started', () => {
  it('has no reads to abandon when it campaigns', () => {
    expect(follower().take({ type: 'electionTimeout' }).answers).toEqual([])
  })
})

describe('a leader', () => {
  it('names itself as the leader', () => {
    expect(leaderOf(leader().state)).toBe('a')
  })

  it('remembers its last heartbeat, whatever else it does after it', () => {
    const server = leader()
    const sentAt = (server.now += 50)
    server.take({ type: 'heartbeatTimeout' })
    server.now += 10
    server.take(proposal(1, 'x'))
    expect(server.leader.lastHeartbeat).toBe(sentAt)
  })
})
