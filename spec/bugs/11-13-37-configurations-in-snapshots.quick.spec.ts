import { describe, expect, it } from 'vitest'
import { Cluster } from '../lib/protocol/harness/cluster.ts'

const led = (snapshotEntries: number): Cluster => {
  const cluster = new Cluster('abc', { snapshotEntries }, {}, 'd')
  cluster.elect('a')
  return cluster
}

/** Sends some heartbeats, and delivers all messages that follow. */
function sendHeartbeats(cluster: Cluster, leader: string, ...cut: string[]): void {
  for (let i = 0; i < 8; i++) {
    cluster.pass(20)
    cluster.heartbeat(leader)
    cluster.settle(...cut)
  }
}

const membersOf = (cluster: Cluster, id: string) => cluster.server(id).state.members

describe('configurations and snapshots', () => {
  it('an uncommitted configuration does not survive a snapshot that covers a later index [bug 11]', () => {
    const cluster = led(4)
    cluster.change('a', { learners: ['d'] })
    cluster.save('a')
    cluster.drop()
    expect(membersOf(cluster, 'a').learners).toEqual(['d'])
    cluster.elect('b', 'a')
    for (let i = 0; i < 8; i++) cluster.propose('b', `x${i}`)
    cluster.settle('a')
    expect(cluster.server('b').state.log.base.index).toBeGreaterThan(membersOf(cluster, 'a').index)
    sendHeartbeats(cluster, 'b')
    expect(cluster.server('a').state.snapshots.latest).toBeDefined()
    expect(membersOf(cluster, 'a')).toEqual(membersOf(cluster, 'b'))
    expect(membersOf(cluster, 'a').learners).toEqual([])
  })

  it('a snapshot contains the committed configuration, and truncating the log returns to it [bug 13][F39][F40]', () => {
    const cluster = led(1_000)
    cluster.propose('a', 'x')
    cluster.settle()
    cluster.change('a', { learners: ['d'] })
    cluster.snapshot('a')
    cluster.settle('b', 'c', 'd')
    expect(cluster.server('a').state.snapshots.latest?.members.learners).toEqual([])
    cluster.elect('b', 'a')
    sendHeartbeats(cluster, 'b')
    expect(cluster.server('a').role).toBe('follower')
    expect(membersOf(cluster, 'a')).toEqual(membersOf(cluster, 'b'))
    expect(membersOf(cluster, 'a').learners).toEqual([])
  })

  it('the index of a configuration is that of its entry, not of the snapshot [bug 37]', () => {
    const cluster = led(4)
    cluster.change('a', { learners: ['d'] })
    sendHeartbeats(cluster, 'a', 'c')
    const { index } = membersOf(cluster, 'a')
    for (let i = 0; i < 8; i++) cluster.propose('a', `x${i}`)
    cluster.settle('c')
    sendHeartbeats(cluster, 'a')
    const {
      snapshots: { latest: snapshot },
      members,
    } = cluster.server('c').state
    expect(snapshot!.index).toBeGreaterThan(index)
    expect(members.index).toBe(index)
    expect(snapshot!.members.index).toBe(index)
  })
})
