import { describe, expect, it } from 'vitest'
import { Cluster } from './harness/cluster.ts'
import { ask, askAhead, vote, voteAhead } from './harness/messages.ts'
import { follower, messagesOf } from './harness/server.ts'

/** a leads; d has joined a and b, and everybody has everything. */
function joined(): Cluster {
  const cluster = new Cluster('ab', {}, {}, 'd')
  cluster.elect('a')
  cluster.change('a', { voters: ['d'] })
  heartbeatRounds(cluster)
  expect(cluster.server('d').state.members.voters).toEqual(['a', 'b', 'd'])
  return cluster
}

function heartbeatRounds(cluster: Cluster, ...cut: string[]): void {
  for (let round = 0; round < 6; round++) {
    cluster.settle(...cut)
    cluster.pass(20)
    cluster.heartbeat('a')
  }
  cluster.settle(...cut)
}

function wipe(cluster: Cluster, id: string): void {
  cluster.crash(id)
  const { disk } = cluster.server(id)
  disk.log = []
  disk.ballot = { term: 0, vote: undefined }
  cluster.restart(id)
}

describe('an empty server that is no initial member', () => {
  it('grants neither pre-votes nor votes, but follows the term', () => {
    const server = follower({ id: 'd', voters: '' })
    expect(messagesOf(server.receive('b', askAhead(4, 3, 2)))).toEqual([voteAhead(0, false)])
    expect(messagesOf(server.receive('b', ask(4, 3, 2)))).toEqual([vote(4, false)])
    expect(server.saveAll()).toEqual([])
    expect(server.state).toMatchObject({ term: 4, vote: undefined })
  })

  it('elects no server that lacks the entries of its lost disk [bug 32][F23]', () => {
    const cluster = joined()
    cluster.propose('a', 'kept')
    heartbeatRounds(cluster, 'b')
    expect(cluster.committed('a').at(-1)?.text).toBe('kept')
    cluster.crash('a')
    wipe(cluster, 'd')

    for (let i = 0; i < 3; i++) {
      cluster.pass(1_000)
      cluster.timeout('b')
      cluster.settle()
      expect(cluster.server('b').role).not.toBe('leader')
    }
    cluster.restart('a')
    cluster.elect('a')
    heartbeatRounds(cluster)
    expect(cluster.committed('b').map(({ text }) => text)).toContain('kept')
  })

  it('votes once it has caught up, which is before its vote is needed [F31]', () => {
    const cluster = joined()
    cluster.crash('a')
    cluster.elect('b')
    expect(cluster.server('d').state.vote).toBe('b')
  })
})

describe('an empty initial member', () => {
  it('votes, because a new disk looks the same as a wiped one', () => {
    const server = follower({ id: 'c' })
    server.receive('b', ask(4, 3, 2))
    expect(server.saveAll()).toEqual([vote(4)])
  })
})
