import { describe, expect, it } from 'vitest'
import { Cluster, carrying } from '../harness/cluster.ts'

function led(voters: string, joiners = ''): Cluster {
  const cluster = new Cluster(voters, {}, {}, joiners)
  cluster.elect('a')
  return cluster
}

const outcomeOf = (cluster: Cluster, ticket: number): string | undefined => {
  const answer = cluster.answers.find((answer) => answer.ticket === ticket)
  return answer?.type === 'kept' ? answer.reason : answer?.type
}

describe('a leadership transfer (thesis §3.10)', () => {
  it('goes to the named server at once, despite stickiness', () => {
    const cluster = led('abc')
    const ticket = cluster.transfer('a', 'b')
    cluster.settle()
    expect([outcomeOf(cluster, ticket), cluster.server('b').role]).toEqual(['handedOver', 'leader'])
    expect(cluster.server('b').state.term).toBe(2)
  })

  it('goes to the server with the longest log if none is named', () => {
    const cluster = led('abc')
    cluster.propose('a', 'x')
    cluster.settle('b')
    cluster.transfer('a')
    cluster.settle('b')
    expect(cluster.server('c').role).toBe('leader')
  })

  it('waits until the target has the whole log, and accepts no proposals meanwhile', () => {
    const cluster = led('abc')
    cluster.propose('a', 'x')
    cluster.transfer('a', 'b')
    const step = cluster.propose('a', 'y')
    expect(step.answers).toMatchObject([{ type: 'notLeader', leader: 'b' }])
    expect(cluster.wire.some(carrying('timeoutNow'))).toBe(false)
    cluster.settle()
    expect(cluster.server('b').role).toBe('leader')
    expect(cluster.committed('b').map(({ text }) => text)).toContain('x')
  })

  it('is abandoned after the longest election timeout, and writes continue [bug 72]', () => {
    const cluster = led('abc')
    const ticket = cluster.transfer('a', 'b')
    cluster.drop(carrying('timeoutNow'))
    cluster.pass(199)
    cluster.heartbeat('a')
    cluster.settle()
    expect(outcomeOf(cluster, ticket)).toBeUndefined()
    cluster.pass(1)
    cluster.heartbeat('a')
    cluster.settle()
    expect(outcomeOf(cluster, ticket)).toBe('late')
    expect(cluster.propose('a', 'z').answers).toMatchObject([{ type: 'accepted' }])
  })

  it('leaves nothing behind when the leader steps down meanwhile and is elected again [bug 43]', () => {
    const cluster = led('abc')
    const ticket = cluster.transfer('a', 'b')
    cluster.drop()
    cluster.pass(1_000)
    cluster.turn('a', { type: 'quorumTimeout' })
    expect(outcomeOf(cluster, ticket)).toBe('handedOver')
    cluster.elect('a')
    expect(cluster.propose('a', 'z').answers).toMatchObject([{ type: 'accepted' }])
  })

  it.each([
    ['a server that is none', 'z'],
    ['a learner', 'l'],
  ])('is refused towards %s', (_what, to) => {
    const cluster = led('abc', 'l')
    cluster.change('a', { learners: ['l'] })
    cluster.settle()
    expect(outcomeOf(cluster, cluster.transfer('a', to))).toBe('nobody')
  })

  it('is refused on a follower, to a silent server, during a transfer, and during a membership change', () => {
    const cluster = led('abc', 'd')
    expect(outcomeOf(cluster, cluster.transfer('b', 'c'))).toBe('notLeader')
    cluster.transfer('a', 'b')
    expect(outcomeOf(cluster, cluster.transfer('a', 'c'))).toBe('busy')
    const other = led('abc', 'd')
    other.change('a', { voters: ['d'] })
    expect(outcomeOf(other, other.transfer('a', 'b'))).toBe('busy')
    const alone = led('abc')
    alone.pass(500)
    expect(outcomeOf(alone, alone.transfer('a', 'b'))).toBe('nobody')
  })

  it('to the leader itself completes at once', () => {
    const cluster = led('abc')
    expect(outcomeOf(cluster, cluster.transfer('a', 'a'))).toBe('handedOver')
    expect(cluster.server('a').role).toBe('leader')
  })

  it('makes a follower campaign only if it comes from the leader', () => {
    const cluster = led('abc')
    cluster.hand({ from: 'c', to: 'b', message: { type: 'timeoutNow', term: 1 } })
    expect(cluster.server('b').role).toBe('follower')
    cluster.hand({ from: 'a', to: 'b', message: { type: 'timeoutNow', term: 0 } })
    expect(cluster.server('b').role).toBe('follower')
  })
})
