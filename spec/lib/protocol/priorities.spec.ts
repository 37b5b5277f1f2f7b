import { describe, expect, it } from 'vitest'
import {
  decodeMembers,
  encodeMembers,
  initialConfiguration,
  isOutranked,
  priorityOf,
  withPriorities,
} from '../../../lib/protocol/members.ts'
import { carrying, Cluster } from './harness/cluster.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (priorities: string): string =>
  `{"index":0,"voters":["a","b"],"outgoing":[],"learners":[],"addresses":{}${priorities}}`

describe('a configuration with priorities', () => {
  const members = withPriorities(initialConfiguration(['a', 'b']), { b: 3, a: 0, z: 9 })

  it('lists only its own servers, and no priority of 0', () => {
    expect(members.priorities).toEqual({ b: 3 })
    expect([priorityOf(members, 'a'), priorityOf(members, 'b')]).toEqual([0, 3])
    expect([isOutranked(members, 'a'), isOutranked(members, 'b')]).toEqual([true, false])
  })

  it('encodes them, and leaves the field out if there are none', () => {
    expect(new TextDecoder().decode(encodeMembers(members))).toBe(text(',"priorities":{"b":3}'))
    expect(decodeMembers(encodeMembers(members))).toEqual(members)
    const none = withPriorities(members, {})
    expect(new TextDecoder().decode(encodeMembers(none))).toBe(text(''))
    expect(Object.keys(decodeMembers(bytes(text('')))!)).not.toContain('priorities')
  })

  it('ignores the priority of a witness, which never leads', () => {
    const some = withPriorities(initialConfiguration(['a', 'b', 'c'], {}, ['c']), { b: 3, c: 9 })
    expect([isOutranked(some, 'a'), isOutranked(some, 'b')]).toEqual([true, false])
  })

  it('does not mistake a property of Object.prototype for a server', () => {
    expect(priorityOf(members, 'constructor')).toBe(0)
  })

  it.each([
    '{}',
    '{"a":0}',
    '{"c":1}',
    '{"a":1.5}',
    '{"a":101}',
    '{"a":"1"}',
    '{"a":-1}',
    'null',
    '[1]',
  ])('is invalid with %s', (priorities) => {
    expect(decodeMembers(bytes(text(`,"priorities":${priorities}`)))).toBeUndefined()
  })
})

/** `a` leads servers that were told of priorities when it began to. */
function led(priorities: Record<string, number>, voters = 'abc', joiners = ''): Cluster {
  const cluster = new Cluster(voters, {}, {}, joiners)
  cluster.elect('a')
  cluster.change('a', { priorities })
  cluster.settle()
  return cluster
}

/** So much time passes, a heartbeat each 50 ms; what concerns `cut` is lost. */
function live(cluster: Cluster, ms: number, ...cut: readonly string[]): void {
  for (let passed = 0; passed < ms; passed += 50) {
    cluster.pass(50)
    for (const { id, role } of cluster.servers) if (role === 'leader') cluster.heartbeat(id)
    cluster.settle(...cut)
  }
}

const leader = (cluster: Cluster): string =>
  cluster.servers
    .filter(({ role }) => role === 'leader')
    .map(({ id }) => id)
    .join()

/** Ten of the longest election timeouts. */
const STEADY = 2_000

describe('a leader that a voter outranks', () => {
  it('transfers leadership once that voter has kept up for ten election timeouts', () => {
    const cluster = led({ b: 1 })
    live(cluster, STEADY - 100)
    expect(leader(cluster)).toBe('a')
    live(cluster, 400)
    expect(leader(cluster)).toBe('b')
    live(cluster, 2 * STEADY)
    expect(leader(cluster)).toBe('b')
  })

  it('prefers the highest priority', () => {
    const cluster = led({ b: 1, c: 2 })
    live(cluster, STEADY + 300)
    expect(leader(cluster)).toBe('c')
  })

  it('keeps leading when no priority is higher than its own', () => {
    const cluster = led({ a: 2, b: 2, c: 1 })
    live(cluster, 3 * STEADY)
    expect(leader(cluster)).toBe('a')
    expect(cluster.server('a').leader.priorityTarget).toBeUndefined()
  })

  it('never transfers to a learner, whatever its priority', () => {
    const cluster = led({}, 'abc', 'l')
    cluster.change('a', { learners: ['l'], priorities: { l: 9 } })
    cluster.settle()
    live(cluster, 3 * STEADY)
    expect(leader(cluster)).toBe('a')
  })

  it('waits again if the voter was silent in between', () => {
    const cluster = led({ b: 1 })
    live(cluster, STEADY - 200)
    live(cluster, 400, 'b')
    live(cluster, STEADY - 200)
    expect(leader(cluster)).toBe('a')
    live(cluster, 600)
    expect(leader(cluster)).toBe('b')
  })

  it('waits for a voter that replies but lags behind the commit index [F21]', () => {
    const cluster = led({ b: 1 })
    const isDone = (): boolean => cluster.wire.length === 0
    for (let i = 0; i < 100; i++) {
      cluster.pass(50)
      if (i % 2 === 0) cluster.propose('a', `x${i}`)
      cluster.heartbeat('a')
      for (let round = 0; round < 9; round++) {
        cluster.deliver()
        for (const id of ['a', 'c'])
          if (cluster.server(id).disk.pending.length > 0) cluster.save(id)
        if (isDone()) break
      }
    }
    expect(leader(cluster)).toBe('a')
    expect(cluster.server('a').state.lastLed.priorityTransfer).toBeUndefined()
  })

  it('does not repeat a failed transfer soon, and writes continue', () => {
    const cluster = led({ b: 1 })
    let told = 0
    const live200 = (ms: number): void => {
      for (let passed = 0; passed < ms; passed += 50) {
        cluster.pass(50)
        cluster.heartbeat('a')
        told += cluster.take(carrying('timeoutNow')).length
        cluster.settle()
      }
    }
    live200(STEADY + 1_000)
    expect(told).toBe(1)
    expect(cluster.propose('a', 'x').answers).toMatchObject([{ type: 'accepted' }])
    live200(8 * STEADY)
    expect(told).toBe(1)
    live200(2 * STEADY)
    expect(told).toBe(2)
  })

  it('remembers a failed transfer when it leads again', () => {
    const cluster = led({ b: 1 })
    live(cluster, STEADY + 300)
    expect(leader(cluster)).toBe('b')
    cluster.turn('b', { type: 'quorumTimeout' })
    cluster.pass(1_000)
    cluster.turn('b', { type: 'quorumTimeout' })
    cluster.elect('a')
    live(cluster, 3 * STEADY)
    expect(leader(cluster)).toBe('a')
    live(cluster, 10 * STEADY)
    expect(leader(cluster)).toBe('b')
  })

  it('finishes a membership change first', () => {
    const cluster = led({ b: 1 }, 'abc', 'd')
    live(cluster, STEADY - 200)
    cluster.change('a', { voters: ['d'] })
    live(cluster, 800, 'd')
    expect(leader(cluster)).toBe('a')
    live(cluster, 400)
    expect(leader(cluster)).toBe('b')
  })

  it('does not transfer to a server whose disk is full', () => {
    const cluster = led({ b: 1 })
    cluster.turn('b', { type: 'space', isShort: true })
    live(cluster, STEADY + 1_000)
    expect(leader(cluster)).toBe('a')
    expect(cluster.server('b').state.term).toBe(1)
  })
})

describe('a change of priorities', () => {
  const priorities = (cluster: Cluster, id = 'c') => cluster.server(id).state.members.priorities

  it('is one entry, known to all, and not written twice', () => {
    const cluster = led({ b: 5, a: 1 })
    expect(priorities(cluster)).toEqual({ a: 1, b: 5 })
    const { lastIndex } = cluster.server('a').state.log
    const ticket = cluster.change('a', { priorities: { b: 5 } })
    expect(cluster.answerTo(ticket)).toBe('changed')
    expect(cluster.server('a').state.log.lastIndex).toBe(lastIndex)
    cluster.change('a', { priorities: { b: 0 } })
    cluster.settle()
    expect(priorities(cluster)).toEqual({ a: 1 })
    cluster.change('a', { priorities: { a: 0 } })
    cluster.settle()
    expect(cluster.server('c').state.members).not.toHaveProperty('priorities')
  })

  it('comes with a new server, stays through joint configurations, and ends with its removal', () => {
    const cluster = led({ b: 5 }, 'abc', 'd')
    cluster.change('a', { voters: ['d'], priorities: { d: 7 } })
    cluster.settle()
    expect(priorities(cluster, 'd')).toEqual({ b: 5, d: 7 })
    cluster.change('a', { remove: ['b'] })
    cluster.settle()
    expect(priorities(cluster, 'd')).toEqual({ d: 7 })
  })
})
