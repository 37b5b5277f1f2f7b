import { describe, expect, it } from 'vitest'
import { Cluster } from './harness/cluster.ts'

/** A lease of 90 ms, where the shortest election timeout is 100. */
function led(): Cluster {
  const cluster = new Cluster('abc', { lease: 90 })
  cluster.pass(200)
  cluster.elect('a')
  cluster.heartbeat('a')
  cluster.settle()
  return cluster
}

const reads = (cluster: Cluster, id = 'a'): boolean =>
  cluster.answerTo(cluster.read(id)) === 'readable'

describe('a lease (thesis §6.4.1)', () => {
  it('answers reads at once, without a message', () => {
    const cluster = led()
    expect(reads(cluster)).toBe(true)
    expect(cluster.wire).toEqual([])
  })

  it('begins when the heartbeat is sent, not when its reply arrives [F27]', () => {
    const cluster = new Cluster('abc', { lease: 90 })
    cluster.pass(200)
    cluster.elect('a')
    cluster.heartbeat('a')
    cluster.pass(60)
    cluster.settle()
    cluster.pass(29)
    expect(reads(cluster)).toBe(true)
    cluster.pass(1)
    expect(reads(cluster)).toBe(false)
  })

  it('needs the replies of a quorum', () => {
    const cluster = led()
    cluster.pass(90)
    cluster.heartbeat('a')
    expect(reads(cluster)).toBe(false)
    cluster.settle()
    expect(reads(cluster)).toBe(true)
  })

  it('expires during a pause that outlasts it [bug 25]', () => {
    const cluster = led()
    cluster.pass(200)
    cluster.timeout('b')
    cluster.settle('a')
    cluster.propose('b', 'new')
    cluster.settle('a')
    expect(cluster.server('b').role).toBe('leader')
    expect(reads(cluster)).toBe(false)
  })

  it('ends when a leadership transfer begins [bug 24]', () => {
    const cluster = led()
    expect(reads(cluster)).toBe(true)
    cluster.transfer('a', 'b')
    expect(reads(cluster)).toBe(false)
    // The transfer target stays silent: the lease does not come back with the leadership that it kept.
    cluster.drop()
    cluster.pass(60)
    cluster.heartbeat('a')
    cluster.settle()
    cluster.pass(140)
    cluster.heartbeat('a')
    expect(reads(cluster)).toBe(false)
    cluster.settle()
    cluster.heartbeat('a')
    cluster.settle()
    // Nor later in this term: the message to the target may still be on its way.
    expect(reads(cluster)).toBe(false)
  })

  it('does not begin before an entry of its own term is committed', () => {
    const cluster = new Cluster('abc', { lease: 90 })
    cluster.pass(200)
    cluster.lead('a')
    cluster.heartbeat('a')
    cluster.deliver(({ message }) => message.type === 'heartbeat')
    cluster.deliver(({ message }) => message.type === 'heartbeatReply')
    expect(reads(cluster)).toBe(false)
  })

  it('is respected by a restarted voter, which has forgotten its replies', () => {
    const cluster = led()
    cluster.crash('b')
    cluster.restart('b')
    cluster.pass(80)
    cluster.timeout('c')
    cluster.settle('a')
    expect(cluster.server('c').role).not.toBe('leader')
    expect(reads(cluster)).toBe(true)
    cluster.pass(20)
    cluster.timeout('c')
    cluster.settle('a')
    expect(cluster.server('c').role).toBe('leader')
    expect(reads(cluster)).toBe(false)
  })

  it('is off by default [F27]', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.heartbeat('a')
    cluster.settle()
    expect(reads(cluster)).toBe(false)
  })
})
