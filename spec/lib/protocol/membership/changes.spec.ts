import { describe, expect, it } from 'vitest'
import type { MembershipChange } from '../../../../lib/protocol/types.ts'
import { Cluster } from '../harness/cluster.ts'

const cluster = (voters: string, joiners = ''): Cluster => new Cluster(voters, {}, {}, joiners)

/** Lets a change go on for some heartbeats of the leader. */
function goOn(cluster: Cluster, leader: string, ...cut: string[]): void {
  for (let round = 0; round < 6; round++) {
    cluster.settle(...cut)
    cluster.pass(20)
    cluster.heartbeat(leader)
  }
  cluster.settle(...cut)
}

const membersOf = (cluster: Cluster, id: string) => {
  const { voters, outgoing, learners } = cluster.server(id).state.members
  return [voters.join(''), outgoing.join(''), learners.join('')]
}

const reasonOf = (cluster: Cluster, ticket: number): string | undefined => {
  const answer = cluster.answers.find((answer) => 'ticket' in answer && answer.ticket === ticket)
  return answer?.type === 'unchanged' ? answer.reason : answer?.type
}

function led(voters: string, joiners = ''): Cluster {
  const servers = cluster(voters, joiners)
  servers.elect('a')
  return servers
}

describe('a membership change', () => {
  it.each<[string, string, string, MembershipChange, string]>([
    ['one server more', 'abc', 'd', { voters: ['d'] }, 'abcd'],
    ['two servers more at once', 'abc', 'de', { voters: ['d', 'e'] }, 'abcde'],
    ['one server less', 'abc', '', { remove: ['b'] }, 'ac'],
    ['all others replaced at once', 'abc', 'de', { voters: ['d', 'e'], remove: ['b', 'c'] }, 'ade'],
    ['from one to three', 'a', 'bc', { voters: ['b', 'c'] }, 'abc'],
    ['from three to one', 'abc', '', { remove: ['b', 'c'] }, 'a'],
  ])('completes: %s (§6) [F28][F31][F41]', (_what, voters, joiners, plan, after) => {
    const cluster = led(voters, joiners)
    cluster.propose('a', 'before')
    const ticket = cluster.change('a', plan)
    goOn(cluster, 'a')
    expect(reasonOf(cluster, ticket)).toBe('changed')
    for (const id of after) expect(membersOf(cluster, id)).toEqual([after, '', ''])
    cluster.propose('a', 'after')
    goOn(cluster, 'a')
    for (const id of after) expect(cluster.committed(id).at(-1)?.text).toBe('after')
  })

  it('adds a learner, which gets the log and does not count for a quorum', () => {
    const cluster = led('ab', 'l')
    const ticket = cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    expect([reasonOf(cluster, ticket), ...membersOf(cluster, 'l')]).toEqual([
      'changed',
      'ab',
      '',
      'l',
    ])
    cluster.propose('a', 'x')
    cluster.settle('b')
    expect(cluster.committed('a').at(-1)?.text).not.toBe('x')
    goOn(cluster, 'a')
    expect(cluster.committed('l').at(-1)?.text).toBe('x')
    cluster.pass(1_000)
    cluster.timeout('l')
    expect(cluster.server('l').role).toBe('follower')
  })

  it('promotes a learner, and demotes a voter', () => {
    const cluster = led('abc', 'l')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    cluster.change('a', { voters: ['l'], learners: ['c'] })
    goOn(cluster, 'a')
    for (const id of 'abcl') expect(membersOf(cluster, id)).toEqual(['abl', '', 'c'])
  })

  it('waits for a silent learner that has the whole log, because its vote would be needed', () => {
    const cluster = led('a', 'l')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    cluster.pass(1_000)
    const ticket = cluster.change('a', { voters: ['l'] })
    goOn(cluster, 'a', 'l')
    expect(membersOf(cluster, 'a')).toEqual(['a', '', 'l'])
    goOn(cluster, 'a')
    expect([reasonOf(cluster, ticket), ...membersOf(cluster, 'a')]).toEqual([
      'changed',
      'al',
      '',
      '',
    ])
  })

  it('that removes the leader is committed by it, and then it leads no longer (§6) [F33][F34]', () => {
    const cluster = led('abc')
    const ticket = cluster.change('a', { remove: ['a'] })
    goOn(cluster, 'b')
    expect([reasonOf(cluster, ticket), cluster.server('a').role]).toEqual(['changed', 'follower'])
    // It has told the transfer target.
    const next = cluster.server('b').role === 'leader' ? 'b' : 'c'
    expect(cluster.server(next).role).toBe('leader')
    expect(membersOf(cluster, next)).toEqual(['bc', '', ''])
  })

  it('of two servers to one survives a crash before the other learns of it [bug 55]', () => {
    const cluster = led('ab')
    cluster.change('a', { remove: ['a'] })
    cluster.until(() => cluster.server('a').role !== 'leader')
    cluster.crash('a')
    cluster.drop()
    cluster.pass(1_000)
    cluster.timeout('b')
    cluster.settle('a')
    expect(cluster.server('b').role).toBe('leader')
  })

  it.each([
    ['the old voters', ['d', 'e']],
    ['the new voters', ['b', 'c']],
  ])('is not committed by %s alone while it is joint (§6)', (_who, cut) => {
    const cluster = led('abc', 'de')
    cluster.change('a', { voters: ['d', 'e'], remove: ['b', 'c'] })
    cluster.until(() => cluster.server('a').state.members.outgoing.length > 0)
    const joint = cluster.server('a').state.members.index
    cluster.settle(...cut)
    expect(cluster.commitIndex('a')).toBeLessThan(joint)
    cluster.heartbeat('a')
    goOn(cluster, 'a')
    expect(membersOf(cluster, 'a')).toEqual(['ade', '', ''])
  })

  it('takes effect when its entry is appended, and is undone when the entry is truncated [bug 3][bug 42][bug 70]', () => {
    const cluster = led('abc', 'd')
    cluster.change('a', { learners: ['d'] })
    expect(membersOf(cluster, 'a')).toEqual(['abc', '', 'd'])
    cluster.save('a')
    cluster.drop()
    cluster.elect('b', 'a')
    cluster.heartbeat('b')
    goOn(cluster, 'b')
    expect(membersOf(cluster, 'a')).toEqual(['abc', '', ''])
    expect(cluster.server('a').role).toBe('follower')
  })

  it('is refused before an entry of the leader’s own term is committed [bug 2][F30]', () => {
    const servers = cluster('abc', 'd')
    servers.lead('a')
    expect(reasonOf(servers, servers.change('a', { voters: ['d'] }))).toBe('early')
  })

  it('is refused while another one is under way, and when it expects another configuration [F29]', () => {
    const cluster = led('abc', 'de')
    const first = cluster.server('a').state.members.index
    expect(reasonOf(cluster, cluster.change('a', { voters: ['d'], expected: 7 }))).toBe('conflict')
    const ticket = cluster.change('a', { voters: ['d'], expected: first })
    expect(reasonOf(cluster, cluster.change('a', { voters: ['e'] }))).toBe('busy')
    goOn(cluster, 'a')
    expect(reasonOf(cluster, ticket)).toBe('changed')
    expect(reasonOf(cluster, cluster.change('a', { voters: ['e'], expected: first }))).toBe(
      'conflict',
    )
  })

  it('is refused on a follower, without voters, and when too few new voters reply [F32]', () => {
    const cluster = led('abc')
    expect(reasonOf(cluster, cluster.change('b', { remove: ['c'] }))).toBe('notLeader')
    expect(reasonOf(cluster, cluster.change('a', { remove: ['a', 'b', 'c'] }))).toBe('empty')
    cluster.pass(500)
    expect(reasonOf(cluster, cluster.change('a', { remove: ['c'] }))).toBe('quorum')
  })

  it('that changes nothing is done at once', () => {
    const cluster = led('abc')
    expect(reasonOf(cluster, cluster.change('a', { voters: ['b'] }))).toBe('changed')
    expect(cluster.server('a').state.members.index).toBe(0)
  })

  it('is completed by the next leader, once [bug 54]', () => {
    const cluster = led('abc', 'd')
    const ticket = cluster.change('a', { voters: ['d'], remove: ['a'] })
    cluster.until(() => cluster.server('b').state.members.outgoing.length > 0)
    cluster.crash('a')
    cluster.drop()
    cluster.elect('b', 'a')
    goOn(cluster, 'b', 'a')
    cluster.restart('a')
    goOn(cluster, 'b')
    expect(reasonOf(cluster, ticket)).toBeUndefined()
    for (const id of 'bcd') expect(membersOf(cluster, id)).toEqual(['bcd', '', ''])
    const entries = cluster.committed('c').filter(({ kind }) => kind === 'members')
    expect(
      entries.map(({ text }) => (JSON.parse(text) as { outgoing: string[] }).outgoing),
    ).toEqual([[], ['a', 'b', 'c'], []])
  })

  it('survives a restart of all servers in the joint configuration [bug 54]', () => {
    const cluster = led('abc', 'd')
    cluster.change('a', { voters: ['d'] })
    cluster.until(() =>
      cluster.server('b').disk.log.some(({ text }) => text.includes('"outgoing":["a"')),
    )
    for (const id of 'abcd') cluster.crash(id)
    cluster.drop()
    for (const id of 'abcd') cluster.restart(id)
    expect(membersOf(cluster, 'b')).toEqual(['abcd', 'abc', ''])
    cluster.elect('b')
    goOn(cluster, 'b')
    for (const id of 'abcd') expect(membersOf(cluster, id)).toEqual(['abcd', '', ''])
  })

  it('abandons a new server that does not reply', () => {
    const cluster = led('abc', 'd')
    cluster.crash('d')
    const ticket = cluster.change('a', { voters: ['d'] })
    for (let round = 0; round < 120; round++) {
      cluster.settle()
      cluster.pass(20)
      cluster.heartbeat('a')
    }
    cluster.settle()
    expect(reasonOf(cluster, ticket)).toBe('slow')
    expect(membersOf(cluster, 'a')).toEqual(['abc', '', 'd'])
  })

  it('ends when its leader steps down', () => {
    const cluster = led('abc', 'd')
    const ticket = cluster.change('a', { voters: ['d'] })
    cluster.pass(1_000)
    cluster.turn('a', { type: 'quorumTimeout' })
    expect(reasonOf(cluster, ticket)).toBe('deposed')
  })
})

describe('a server that is removed', () => {
  it('neither disturbs the remaining servers, nor counts for their quorum [F35]', () => {
    const cluster = led('abc')
    cluster.change('a', { remove: ['c'] })
    goOn(cluster, 'a', 'c')
    const { term } = cluster.server('a').state
    cluster.timeout('c')
    cluster.settle()
    expect([cluster.server('a').role, cluster.server('a').state.term]).toEqual(['leader', term])
    cluster.propose('a', 'x')
    cluster.settle('b')
    expect(cluster.committed('a').at(-1)?.text).not.toBe('x')
  })
})

describe('a learner', () => {
  it('that was promoted and does not know it votes all the same [bug 56]', () => {
    const cluster = led('ab', 'l')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    cluster.change('a', { voters: ['l'] })
    cluster.until(() => cluster.server('b').state.members.outgoing.length > 0)
    const joint = cluster.server('a').state.members.index
    cluster.settle('l')
    expect(cluster.commitIndex('b')).toBeGreaterThanOrEqual(joint)
    cluster.crash('a')
    cluster.drop()
    cluster.elect('b', 'a')
    expect(cluster.server('b').role).toBe('leader')
  })
})
