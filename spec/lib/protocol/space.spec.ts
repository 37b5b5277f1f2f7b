import { describe, expect, it } from 'vitest'
import { fullServers } from '../../../lib/protocol/state.ts'
import { Cluster, carrying } from './harness/cluster.ts'

describe('a full disk', () => {
  it('makes a leader refuse proposals, and transfer its leadership', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.turn('a', { type: 'space', isShort: true })
    expect(cluster.propose('a', 'x').answers).toMatchObject([{ type: 'noSpace' }])
    cluster.settle()
    expect(cluster.server('a').role).toBe('follower')
    expect(['b', 'c'].filter((id) => cluster.server(id).role === 'leader')).toHaveLength(1)
  })

  it('of the only possible leader allows reads, and writes resume when there is disk space', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.turn('a', { type: 'space', isShort: true })
    cluster.drop(carrying('timeoutNow'))
    const ticket = cluster.read('a')
    cluster.settle()
    expect(cluster.answerTo(ticket)).toBe('readable')
    cluster.pass(200)
    cluster.heartbeat('a')
    expect(cluster.propose('a', 'x').answers).toMatchObject([{ type: 'noSpace' }])
    cluster.turn('a', { type: 'space', isShort: false })
    expect(cluster.propose('a', 'y').answers).toMatchObject([{ type: 'accepted' }])
  })

  it('of a follower changes nothing but what it would do as a leader', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.turn('b', { type: 'space', isShort: true })
    cluster.propose('a', 'x')
    cluster.settle()
    cluster.heartbeat('a')
    cluster.settle()
    expect(cluster.committed('b').at(-1)?.text).toBe('x')
    cluster.turn('b', { type: 'space', isShort: false })
    cluster.elect('b')
    expect(cluster.propose('b', 'y').answers).toMatchObject([{ type: 'accepted' }])
  })
})

describe('a server that is short of memory', () => {
  const fullAt = (cluster: Cluster, id: string) => fullServers(cluster.server(id).state)

  function beat(cluster: Cluster, ...cut: readonly string[]): void {
    cluster.pass(50)
    cluster.heartbeat('a')
    cluster.settle(...cut)
  }

  it('tells the leader, which names it until it has room or is silent', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.turn('b', { type: 'full', isFull: true })
    beat(cluster)
    expect(fullAt(cluster, 'a')).toEqual(['b'])
    expect(fullAt(cluster, 'c')).toEqual([])
    expect(cluster.propose('a', 'x').answers).toMatchObject([{ type: 'accepted' }])
    cluster.turn('b', { type: 'full', isFull: false })
    for (let i = 0; i < 10; i++) beat(cluster)
    expect(fullAt(cluster, 'a')).toEqual([])
    cluster.turn('b', { type: 'full', isFull: true })
    beat(cluster)
    expect(fullAt(cluster, 'a')).toEqual(['b'])
    for (let i = 0; i < 10; i++) beat(cluster, 'b')
    expect(fullAt(cluster, 'a')).toEqual([])
  })

  it('that leads knows about itself at once', () => {
    const cluster = new Cluster('abc')
    cluster.elect('a')
    cluster.turn('a', { type: 'full', isFull: true })
    expect(fullAt(cluster, 'a')).toEqual(['a'])
  })
})
