import { describe, expect, it } from 'vitest'
import { carrying, Cluster } from './harness/cluster.ts'
import type { Options } from './harness/server.ts'
import { follower } from './harness/server.ts'

const STALL = 2_000

/** `a` leads, and an entry is on every disk but its own, which does not answer. */
function stalled(voters = 'abc', options: Options = {}): Cluster {
  const cluster = new Cluster(voters, { diskStall: STALL, ...options })
  cluster.elect('a')
  cluster.propose('a', 'x')
  others(cluster)
  return cluster
}

/** Everything is delivered and saved, but on the disk of `a`. */
function others(cluster: Cluster): void {
  for (let round = 0; round < 20; round++) {
    cluster.deliver()
    for (const { id, disk } of cluster.servers)
      if (id !== 'a' && disk.pending.length > 0) cluster.save(id)
  }
}

/** The leader's heartbeat goes out and is answered, `ms` later. */
function heartbeatRound(cluster: Cluster, ms: number): void {
  cluster.pass(ms)
  cluster.heartbeat('a')
  others(cluster)
}

describe('a leader whose disk stalls', () => {
  it('keeps leading until the limit, then transfers at once [F21]', () => {
    const cluster = stalled()
    heartbeatRound(cluster, STALL - 100)
    heartbeatRound(cluster, 99)
    expect(cluster.server('a').role).toBe('leader')
    cluster.pass(1)
    cluster.heartbeat('a')
    expect(cluster.server('a').role).toBe('follower')
    expect(cluster.wire.filter(carrying('timeoutNow'))).toHaveLength(1)
    others(cluster)
    expect(cluster.server('b').state).toMatchObject({ term: 2, role: { type: 'leader' } })
    expect(cluster.committed('b').map(({ text }) => text)).toContain('x')
  })

  it('sends all accepted entries to its followers before it steps down', () => {
    const cluster = stalled()
    heartbeatRound(cluster, STALL - 100)
    cluster.pass(100)
    cluster.propose('a', 'y')
    expect(cluster.server('a').role).toBe('follower')
    others(cluster)
    expect(cluster.committed('b').map(({ text }) => text)).toContain('y')
  })

  it('counts from the oldest save that is not answered, not from the newest', () => {
    const cluster = stalled()
    heartbeatRound(cluster, STALL - 100)
    cluster.propose('a', 'y')
    others(cluster)
    cluster.save('a')
    heartbeatRound(cluster, 100)
    cluster.propose('a', 'z')
    others(cluster)
    expect(cluster.server('a').role).toBe('leader')
    heartbeatRound(cluster, STALL - 101)
    expect(cluster.server('a').role).toBe('leader')
    heartbeatRound(cluster, 1)
    expect(cluster.server('a').role).toBe('follower')
  })

  it('keeps leading while its peers cannot commit without it [F21]', () => {
    const alone = stalled('a')
    alone.pass(10 * STALL)
    alone.heartbeat('a')
    expect(alone.server('a').role).toBe('leader')
    const two = stalled('ab')
    for (let i = 0; i < 30; i++) heartbeatRound(two, 100)
    expect(two.server('a').role).toBe('leader')
  })

  it('keeps leading if the limit is Infinity', () => {
    const cluster = stalled('abc', { diskStall: Infinity })
    for (let i = 0; i < 100; i++) heartbeatRound(cluster, 100)
    expect(cluster.server('a').role).toBe('leader')
  })

  it('abandons a membership change and a transfer when it steps down', () => {
    const cluster = stalled()
    const change = cluster.change('a', { remove: ['c'] })
    heartbeatRound(cluster, STALL - 100)
    heartbeatRound(cluster, 100)
    expect(cluster.answerTo(change)).toBe('unchanged')
    const other = stalled()
    heartbeatRound(other, STALL - 100)
    const transfer = other.transfer('a', 'c')
    heartbeatRound(other, 100)
    expect(other.answerTo(transfer)).toBe('handedOver')
  })
})

describe('a server whose disk has stalled', () => {
  /** Term 1 is on its way to the disk. */
  function voting() {
    const server = follower({ diskStall: STALL })
    const request = { type: 'requestVote', term: 1, pre: false, handedOver: false } as const
    server.receive('b', { ...request, lastIndex: 0, lastTerm: 0 })
    return server
  }

  it('does not campaign before the disk replies [F21]', () => {
    const server = voting()
    server.now += STALL
    expect(server.take({ type: 'electionTimeout' }).send).toEqual([])
    expect(server.role).toBe('follower')
    server.save()
    server.now += 200
    server.take({ type: 'electionTimeout' })
    expect(server.role).toBe('precandidate')
  })

  it('campaigns while the stall is within the limit', () => {
    const server = voting()
    server.now += STALL - 1
    server.take({ type: 'electionTimeout' })
    expect(server.role).toBe('precandidate')
  })

  it('refuses a transfer of leadership', () => {
    const server = voting()
    server.receive('b', { type: 'heartbeat', term: 1, commit: 0, commitTerm: 0, round: 1 })
    server.now += STALL
    server.receive('b', { type: 'timeoutNow', term: 1 })
    expect(server.role).toBe('follower')
  })
})
