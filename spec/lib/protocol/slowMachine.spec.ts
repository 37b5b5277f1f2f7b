import { describe, expect, it } from 'vitest'
import type { Index } from '../../../lib/protocol/types.ts'
import { Cluster } from './harness/cluster.ts'
import { batchOf } from './harness/entries.ts'
import { append } from './harness/messages.ts'
import { follower, messagesOf } from './harness/server.ts'

const ten = (index: Index) => batchOf(index, 1, ['123456'])
const match = (index: Index) => ({ type: 'appended', term: 1, match: index }) as const

describe('a follower whose machine is slow', () => {
  it('appends new entries, but acknowledges no more until enough is applied [bug 52]', () => {
    const server = follower({ term: 1, maxUncommittedBytes: 15 })
    server.receive('b', append(1, [0, 0], [ten(1)], 1))
    expect(messagesOf(server.save(), 'b')).toEqual([match(1)])
    server.receive('b', append(1, [1, 1], [ten(2)], 2))
    expect(server.saveAll()).toEqual([])
    expect(server.state.log.lastIndex).toBe(2)
    const question = append(1, [2, 1], [], 2)
    expect(messagesOf(server.receive('b', question))).toEqual([])
    server.take({ type: 'applied', index: 1, batches: [] })
    expect(messagesOf(server.receive('b', question))).toEqual([match(2)])
  })

  it('acknowledges any number of uncommitted entries, because it cannot apply them yet', () => {
    const server = follower({ term: 1, maxUncommittedBytes: 15 })
    server.receive('b', append(1, [0, 0], [ten(1), ten(2), ten(3)], 0))
    expect(server.saveAll()).toEqual([match(3)])
  })

  it('does not count uncommitted entries as waiting to be applied', () => {
    const server = follower({ term: 1, maxUncommittedBytes: 15 })
    server.receive('b', append(1, [0, 0], [ten(1), ten(2), ten(3)], 1))
    expect(server.state).toMatchObject({ commitIndex: 1, appliedIndex: 0 })
    expect(server.saveAll()).toEqual([match(3)])
  })

  it("gets no more than the leader's window, and continues when its machine catches up", () => {
    const limits = { maxUncommittedBytes: 100, maxInflightBytes: 50, maxAppendBytes: 20 }
    const cluster = new Cluster('ab', limits)
    cluster.elect('a')
    const moves = (): void => {
      cluster.deliver()
      for (const id of ['a', 'b'])
        while (cluster.server(id).disk.pending.length > 0) cluster.save(id)
      cluster.apply('a')
    }
    const bytes = (): number => 10 * cluster.server('b').state.log.lastIndex
    for (let i = 0; i < 100; i++) {
      cluster.propose('a', '123456')
      moves()
      if (i % 5 === 0) cluster.heartbeat('a')
    }
    expect(cluster.answers.some(({ type }) => type === 'overloaded')).toBe(true)
    expect(bytes()).toBeLessThan(100 + 100 + 50)
    for (let i = 0; i < 5; i++) {
      cluster.heartbeat('a')
      cluster.settle()
    }
    const { log } = cluster.server('a').state
    expect(cluster.server('b').state.appliedIndex).toBe(log.lastIndex)
  })
})
