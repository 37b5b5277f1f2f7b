import { describe, expect, it } from 'vitest'
import {
  addSample,
  minElectionTimeout,
} from '../../../lib/protocol/additions/timeouts/roundTrips.ts'
import { carrying, Cluster } from './harness/cluster.ts'
import { follower } from './harness/server.ts'

function tuned(voters = 'abc', isAdaptive = true): Cluster {
  const cluster = new Cluster(voters, { isAdaptive })
  cluster.elect('a')
  return cluster
}

/** A heartbeat goes out and is answered after `ms`. */
function heartbeatRound(cluster: Cluster, ms: number, ...cut: readonly string[]): void {
  cluster.pass(50)
  cluster.heartbeat('a')
  cluster.drop(({ from, to }) => cut.includes(from) || cut.includes(to))
  cluster.deliver()
  cluster.pass(ms)
  cluster.settle(...cut)
}

const tripOf = (cluster: Cluster, id: string) => {
  const { role } = cluster.server(id).state
  return role.type === 'follower' ? role.roundTrip : undefined
}

describe('the estimate of a round trip', () => {
  it('begins with the first sample, and follows later ones slowly', () => {
    const first = addSample(undefined, 8)
    expect(first).toEqual({ mean: 8, deviation: 4 })
    expect(addSample(first, 16)).toEqual({ mean: 9, deviation: 5 })
  })

  it('converges on a steady value, with less and less deviation', () => {
    let trip = addSample(undefined, 100)
    for (let i = 0; i < 100; i++) trip = addSample(trip, 10)
    expect(trip.mean).toBeCloseTo(10, 2)
    expect(trip.deviation).toBeCloseTo(0, 2)
  })
})

describe('a leader that times its heartbeats', () => {
  it('tells its followers with the next heartbeat, in whole ms that few round trips exceed', () => {
    const cluster = tuned()
    heartbeatRound(cluster, 4)
    expect(tripOf(cluster, 'b')).toBeUndefined()
    heartbeatRound(cluster, 4)
    expect([tripOf(cluster, 'b'), tripOf(cluster, 'c')]).toEqual([12, 12])
    for (let i = 0; i < 100; i++) heartbeatRound(cluster, 4)
    expect(tripOf(cluster, 'b')).toBe(5)
  })

  it('sends no round trip unless timeouts are adaptive', () => {
    const cluster = tuned('abc', false)
    for (let i = 0; i < 5; i++) heartbeatRound(cluster, 4)
    expect(tripOf(cluster, 'b')).toBeUndefined()
    expect(cluster.server('a').progress('b').timedHeartbeat).toBeUndefined()
  })

  it('counts from the heartbeat whose answer was lost to the next answer', () => {
    const cluster = tuned()
    heartbeatRound(cluster, 4)
    cluster.heartbeat('a')
    cluster.drop()
    const before = cluster.server('a').progress('b').roundTrip!.mean
    heartbeatRound(cluster, 4)
    expect(cluster.server('a').progress('b').roundTrip!.mean).toBe(before + (54 - before) / 8)
  })

  it('ignores a reply to an earlier heartbeat', () => {
    const cluster = tuned()
    heartbeatRound(cluster, 4)
    cluster.heartbeat('a')
    cluster.drop()
    const { round, term } = { round: cluster.server('a').leader.round - 1, term: 1 }
    const before = cluster.server('a').progress('b').roundTrip
    cluster.hand({ from: 'b', to: 'a', message: { type: 'heartbeatReply', term, round } })
    expect(cluster.server('a').progress('b').roundTrip).toBe(before)
  })

  /** The answer of `c` to one heartbeat comes after `ms`, that of `b` at once. */
  function straggle(cluster: Cluster, ms: number): void {
    cluster.heartbeat('a')
    cluster.deliver()
    cluster.deliver(({ from }) => from === 'b')
    cluster.pass(ms)
    cluster.settle()
  }

  it('goes by the slowest voter that it hears', () => {
    const cluster = tuned()
    for (let i = 0; i < 5; i++) heartbeatRound(cluster, 4)
    const near = tripOf(cluster, 'b')!
    straggle(cluster, 140)
    heartbeatRound(cluster, 0)
    expect(tripOf(cluster, 'b')).toBeGreaterThan(near + 100)
    for (let i = 0; i < 6; i++) heartbeatRound(cluster, 4, 'c')
    expect(tripOf(cluster, 'b')).toBeLessThanOrEqual(near)
  })

  it('caps a round trip at the longest election timeout', () => {
    const cluster = tuned()
    for (let i = 0; i < 5; i++) heartbeatRound(cluster, 4)
    const { mean } = cluster.server('a').progress('c').roundTrip!
    straggle(cluster, 5_000)
    expect(cluster.server('a').progress('c').roundTrip!.mean).toBe(mean + (200 - mean) / 8)
  })
})

describe('a follower', () => {
  const heard = (ms: number, options = {}) => {
    const server = follower({ isAdaptive: true, electionTimeoutMin: 40, ...options })
    server.receive('b', { type: 'heartbeat', term: 1, commit: 0, commitTerm: 0, round: 1 })
    server.receive('b', { type: 'roundTrip', term: 1, ms })
    return server.state
  }

  it('waits for two heartbeats and four round trips, between its bounds', () => {
    expect(minElectionTimeout(heard(15), 20, 150)).toBe(100)
    expect(minElectionTimeout(heard(0), 10, 150)).toBe(40)
    expect(minElectionTimeout(heard(1_000), 20, 150)).toBe(150)
  })

  it('keeps its usual timeout without adaptive timeouts, or under another leader', () => {
    expect(minElectionTimeout(heard(15, { isAdaptive: false }), 20, 150)).toBe(150)
    const server = follower({ isAdaptive: true })
    server.receive('b', { type: 'heartbeat', term: 1, commit: 0, commitTerm: 0, round: 1 })
    server.receive('c', { type: 'roundTrip', term: 1, ms: 15 })
    expect(minElectionTimeout(server.state, 20, 150)).toBe(150)
  })

  it('forgets the round trip when it campaigns, or enters another term', () => {
    const cluster = tuned()
    for (let i = 0; i < 3; i++) heartbeatRound(cluster, 4)
    cluster.drop(carrying('roundTrip'))
    cluster.pass(1_000)
    cluster.timeout('b')
    expect(minElectionTimeout(cluster.server('b').state, 20, 150)).toBe(150)
    cluster.settle('a')
    expect(tripOf(cluster, 'c')).toBeUndefined()
  })
})
