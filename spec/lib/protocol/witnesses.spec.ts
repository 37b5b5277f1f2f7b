import { describe, expect, it } from 'vitest'
import { FormerWitness } from '../../../lib/protocol/errors.ts'
import type { Append } from '../../../lib/protocol/messages.ts'
import type { MembershipChange } from '../../../lib/protocol/types.ts'
import { carrying, between, Cluster } from './harness/cluster.ts'
import { entriesIn, entriesOf } from './harness/entries.ts'
import { configOf, follower, received, Server, type Options } from './harness/server.ts'
import { installOf, markOf } from './harness/snapshots.ts'

/** Two full servers and a witness, `c`, unless told otherwise. `a` leads. */
function led(voters = 'abc', joiners = '', witnesses = 'c', options: Options = {}): Cluster {
  const cluster = new Cluster(voters, options, {}, joiners, witnesses)
  cluster.elect('a')
  cluster.heartbeat('a')
  cluster.settle()
  return cluster
}

/** Lets a change go on for some heartbeats of the leader. */
function goOn(cluster: Cluster, leader: string, ...cut: string[]): void {
  for (let round = 0; round < 6; round++) {
    cluster.settle(...cut)
    cluster.pass(20)
    cluster.heartbeat(leader)
  }
  cluster.settle(...cut)
}

const reasonOf = (cluster: Cluster, ticket: number): string | undefined => {
  const answer = cluster.answers.find((answer) => 'ticket' in answer && answer.ticket === ticket)
  return answer?.type === 'unchanged' || answer?.type === 'kept' ? answer.reason : answer?.type
}

const membersOf = (cluster: Cluster, id: string): string => {
  const { voters, outgoing, learners, witnesses } = cluster.server(id).state.members
  return [voters, outgoing, learners, witnesses].map((ids) => ids.join('')).join(' ')
}

const logOf = (cluster: Cluster, id: string): string =>
  entriesIn(cluster.server(id).state.log)
    .map(({ kind, text }) => (kind === 'command' ? text : kind))
    .join(' ')

describe('a witness (thesis §11.7.2)', () => {
  it('stores the position of every entry, and no command', () => {
    const cluster = led()
    cluster.propose('a', 'x', 'y')
    cluster.change('a', { remove: ['b'] })
    goOn(cluster, 'a')
    expect(logOf(cluster, 'a')).toBe('noop x y members members')
    expect(logOf(cluster, 'c')).toBe('noop withheld withheld members members')
    expect(cluster.terms('c')).toEqual(cluster.terms('a'))
    expect(cluster.commitIndex('c')).toBe(5)
  })

  it('gets withheld entries, while a full server gets the commands', () => {
    const cluster = led()
    cluster.propose('a', 'secret', 'more')
    cluster.save('a')
    const sent = (to: string) =>
      cluster.wire.filter((envelope) => envelope.to === to).map(({ message }) => message as Append)
    const [full] = sent('b')
    const [withoutCommands] = sent('c')
    expect(entriesOf(full!.batches).map(({ text }) => text)).toEqual(['secret', 'more'])
    expect(withoutCommands).toMatchObject({ ...full, batches: [{ kind: 'withheld', count: 2 }] })
    expect(withoutCommands!.batches[0]!.bytes).toEqual(new Uint8Array(8))
  })

  it('withholds nothing from a full server that is sent the same in the same turn', () => {
    const cluster = led('abc', '', 'b', { maxInflightMessages: 1 })
    for (const text of ['x', 'y']) {
      cluster.propose('a', text)
      cluster.save('a')
    }
    cluster.deliver()
    for (const id of 'bc') cluster.save(id)
    const acks = cluster.take(({ to }) => to === 'a')
    cluster.turn('a', ...acks.map(({ from, to, message }) => received(from, to, message)))
    const prevIndexes = cluster
      .take(carrying('append'))
      .map(({ to, message }) => [to, (message as Append).prevIndex])
    expect(prevIndexes).toEqual([
      ['b', 2],
      ['c', 2],
    ])
    goOn(cluster, 'a')
    expect([logOf(cluster, 'b'), logOf(cluster, 'c')]).toEqual([
      'noop withheld withheld',
      'noop x y',
    ])
  })

  it('makes a majority with one full server, which goes on without the other', () => {
    const cluster = led()
    cluster.crash('b')
    cluster.propose('a', 'x')
    cluster.settle('b')
    expect(cluster.committed('a').at(-1)?.text).toBe('x')
  })

  it('never campaigns, neither after a timeout nor on request', () => {
    const cluster = led()
    cluster.propose('a', 'x')
    cluster.settle()
    cluster.pass(1_000)
    cluster.timeout('c')
    expect(cluster.server('c').role).toBe('follower')
    cluster.heartbeat('a')
    cluster.settle()
    const { term } = cluster.server('c').state
    cluster.hand({ from: 'a', to: 'c', message: { type: 'timeoutNow', term } })
    expect([cluster.server('c').role, cluster.server('c').state.term]).toEqual(['follower', term])
  })

  it('is never a transfer target, neither by name nor for its long log', () => {
    const cluster = led()
    expect(reasonOf(cluster, cluster.transfer('a', 'c'))).toBe('nobody')
    cluster.propose('a', 'x')
    cluster.settle('b')
    const ticket = cluster.transfer('a')
    goOn(cluster, 'a')
    expect(
      cluster.answers.find((answer) => 'ticket' in answer && answer.ticket === ticket),
    ).toEqual({
      type: 'handedOver',
      ticket,
      to: 'b',
    })
  })

  it('refuses its vote to a candidate that lacks entries that it has acknowledged', () => {
    const cluster = led()
    cluster.propose('a', 'x')
    cluster.settle('b')
    expect(cluster.committed('a').at(-1)?.text).toBe('x')
    cluster.crash('a')
    for (let attempt = 0; attempt < 5; attempt++) {
      cluster.pass(300)
      cluster.timeout('b')
      cluster.settle('a')
      expect(cluster.server('b').role).not.toBe('leader')
    }
    cluster.restart('a')
    cluster.pass(300)
    cluster.timeout('a')
    cluster.settle()
    expect(cluster.server('a').role).toBe('leader')
    goOn(cluster, 'a')
    expect(cluster.committed('b').map(({ text }) => text)).toContain('x')
  })

  it('answers the heartbeats that reads wait for', () => {
    const cluster = led()
    cluster.crash('b')
    const ticket = cluster.read('a')
    cluster.settle('b')
    expect(cluster.answerTo(ticket)).toBe('readable')
  })
})

describe('the log that a witness gets', () => {
  it('is on the disk of a full server: a leader that loses it in a crash can win again', () => {
    const cluster = led()
    cluster.crash('b')
    cluster.propose('a', 'lost')
    cluster.deliver()
    if (cluster.server('c').disk.pending.length > 0) cluster.save('c')
    cluster.crash('a')
    cluster.drop()
    cluster.restart('a')
    cluster.pass(300)
    cluster.timeout('a')
    cluster.settle('b')
    expect(cluster.server('a').role).toBe('leader')
    expect(logOf(cluster, 'a')).toBe('noop noop')
  })

  it.each<[string, MembershipChange]>([
    ['joins the voters', { voters: ['l'] }],
    ['replaces the leader', { voters: ['l'], remove: ['a'] }],
  ])('is not only on the disk of a learner that %s, and does not know it yet', (_, plan) => {
    const cluster = led('ac', 'l', 'c')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    cluster.propose('a', 'lost')
    cluster.deliver()
    cluster.save('l')
    cluster.deliver()
    cluster.change('a', plan)
    expect(cluster.server('a').state.members.outgoing).toEqual(['a', 'c'])
    cluster.drop(between('a', 'l'))
    cluster.deliver()
    if (cluster.server('c').disk.pending.length > 0) cluster.save('c')
    cluster.crash('a')
    cluster.drop()
    cluster.restart('a')
    cluster.pass(300)
    cluster.timeout('a')
    cluster.settle()
    expect(cluster.server('a').role).toBe('leader')
  })

  it('may be only on the disk of a new voter that has its configuration', () => {
    const cluster = led('ac', 'l', 'c')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    cluster.change('a', { voters: ['l'] })
    cluster.deliver()
    cluster.save('l')
    cluster.deliver()
    cluster.deliver()
    cluster.save('c')
    expect(membersOf(cluster, 'c')).toBe('acl ac  c')
    cluster.crash('a')
    cluster.drop()
    cluster.restart('a')
    cluster.pass(300)
    cluster.timeout('l')
    cluster.settle()
    expect(cluster.server('l').role).toBe('leader')
  })

  it('need not be on the leader’s own disk', () => {
    const cluster = led()
    cluster.propose('a', 'x')
    for (let round = 0; round < 3; round++) {
      cluster.deliver()
      for (const id of 'bc') if (cluster.server(id).disk.pending.length > 0) cluster.save(id)
    }
    cluster.deliver()
    expect(cluster.server('a').disk.pending.length).toBe(1)
    expect(cluster.committed('a').at(-1)?.text).toBe('x')
  })

  it('is a snapshot without a state when it is far behind', () => {
    const cluster = led('abc', '', 'c', { snapshotEntries: 3 })
    for (const text of ['u', 'v', 'w', 'x', 'y']) {
      cluster.propose('a', text)
      cluster.settle('c')
    }
    const index = cluster.server('a').state.snapshots.latest!.index
    cluster.drop(between('a', 'c'))
    goOn(cluster, 'a')
    expect(cluster.server('c').disk.snapshot).toMatchObject({
      mark: { index },
      bytes: { length: 0 },
    })
    cluster.propose('a', 'z')
    goOn(cluster, 'a')
    expect(cluster.commitIndex('c')).toBe(cluster.commitIndex('a'))
    cluster.crash('c')
    cluster.restart('c')
    goOn(cluster, 'a')
    expect(cluster.server('c').state).toMatchObject({
      appliedIndex: cluster.commitIndex('a'),
      disk: { hasWithheldEntries: true },
    })
  })

  it("is compacted by the witness's own snapshots, without a machine", () => {
    const cluster = led('abc', '', 'c', { snapshotEntries: 3 })
    for (const text of ['u', 'v', 'w']) {
      cluster.propose('a', text)
      cluster.settle()
      cluster.heartbeat('a')
      cluster.settle()
    }
    expect(cluster.server('c').disk.snapshot).toMatchObject({
      mark: { index: 3 },
      bytes: { length: 0 },
    })
    expect(cluster.server('c').state.log.base.index).toBe(3)
  })
})

describe('a membership change', () => {
  it('adds a witness, which gets no command while it catches up', () => {
    const cluster = led('ab', 'w', 'w')
    cluster.propose('a', 'x')
    const ticket = cluster.change('a', { witnesses: ['w'] })
    expect(membersOf(cluster, 'a')).toBe('ab  w w')
    goOn(cluster, 'a')
    expect(reasonOf(cluster, ticket)).toBe('changed')
    for (const id of 'abw') expect(membersOf(cluster, id)).toBe('abw   w')
    expect(logOf(cluster, 'w')).toBe('noop withheld members members members')
    cluster.crash('b')
    cluster.propose('a', 'y')
    cluster.settle('b')
    expect(cluster.committed('a').at(-1)?.text).toBe('y')
  })

  it('adds a witness after a snapshot that does not list it', () => {
    const cluster = led('ab', 'w', 'w', { snapshotEntries: 2 })
    for (const text of ['x', 'y', 'z']) {
      cluster.propose('a', text)
      cluster.settle()
    }
    const ticket = cluster.change('a', { witnesses: ['w'] })
    goOn(cluster, 'a')
    expect(reasonOf(cluster, ticket)).toBe('changed')
    expect(membersOf(cluster, 'w')).toBe('abw   w')
  })

  it('removes a witness, which gets no command during the change', () => {
    const cluster = led('abcd', '', 'c')
    const ticket = cluster.change('a', { remove: ['c'] })
    expect(membersOf(cluster, 'a')).toBe('abd abcd  c')
    cluster.propose('a', 'x')
    goOn(cluster, 'a')
    expect(reasonOf(cluster, ticket)).toBe('changed')
    expect(membersOf(cluster, 'a')).toBe('abd   ')
    expect(logOf(cluster, 'c')).not.toContain('x')
  })

  it('removes a witness, which gets no command after the change', () => {
    const cluster = led('abcd', '', 'c')
    cluster.change('a', { remove: ['c'] })
    cluster.until(() => membersOf(cluster, 'a') === 'abd   ')
    cluster.propose('a', 'x')
    while (cluster.server('a').disk.pending.length > 0) cluster.save('a')
    goOn(cluster, 'a')
    expect(cluster.committed('b').at(-1)?.text).toBe('x')
    expect(logOf(cluster, 'c')).toBe('noop members members withheld')
  })

  it('replaces one witness by another in one step', () => {
    const cluster = led('abc', 'w', 'cw')
    const ticket = cluster.change('a', { witnesses: ['w'], remove: ['c'] })
    goOn(cluster, 'a')
    expect([reasonOf(cluster, ticket), membersOf(cluster, 'w')]).toEqual(['changed', 'abw   w'])
  })

  it.each<[string, string, MembershipChange]>([
    ['makes a full voter of a witness', 'witness', { voters: ['c'] }],
    ['makes a learner of a witness', 'witness', { learners: ['c'] }],
    ['makes a witness of a full voter', 'witness', { witnesses: ['b'] }],
    ['makes a witness of a learner', 'witness', { witnesses: ['l'] }],
    ['wants a new server to be both', 'witness', { voters: ['w'], witnesses: ['w'] }],
    ['leaves witnesses that are a majority', 'full', { witnesses: ['w'], remove: ['b'] }],
    ['leaves nobody but witnesses', 'full', { remove: ['a', 'b'] }],
  ])('is refused when it %s', (_what, reason, plan) => {
    const cluster = led('abc', 'lw', 'cw')
    cluster.change('a', { learners: ['l'] })
    goOn(cluster, 'a')
    expect(reasonOf(cluster, cluster.change('a', plan))).toBe(reason)
    expect(membersOf(cluster, 'a')).toBe('abc  l c')
  })

  it('is refused when the witnesses that are needed are silent [F32]', () => {
    const cluster = led('abc', '', 'c')
    for (let round = 0; round < 20; round++) {
      cluster.pass(20)
      cluster.heartbeat('a')
      cluster.settle('c')
    }
    expect(reasonOf(cluster, cluster.change('a', { remove: ['b'] }))).toBe('quorum')
  })

  it('completes at once if the server is a witness already', () => {
    const cluster = led()
    expect(reasonOf(cluster, cluster.change('a', { witnesses: ['c'] }))).toBe('changed')
  })
})

describe('a server without commands', () => {
  it('stops without an acknowledgement when the configuration lists it as a full server', () => {
    const cluster = led('abc', '', 'c')
    cluster.propose('a', 'x')
    cluster.change('a', { remove: ['c'] })
    goOn(cluster, 'a')
    expect(() => {
      cluster.change('a', { voters: ['c'] })
      goOn(cluster, 'a')
    }).toThrow(FormerWitness)
    expect(cluster.server('c').disk.pending).toEqual([])
    expect(membersOf(cluster, 'a')).toBe('ab  c ')
  })

  it.each<[string, Options]>([
    ['entries', {}],
    ['a snapshot', { snapshotEntries: 1 }],
  ])('stops at its start unless it is configured as a witness: with %s', (_what, options) => {
    const cluster = led('abc', '', 'c', options)
    cluster.propose('a', 'x')
    goOn(cluster, 'a')
    const { disk } = cluster.server('c')
    const full = new Server(configOf('c', 'abc', options), disk)
    if (disk.snapshot !== undefined) {
      const mark = { ...disk.snapshot.mark, members: full.config.members }
      disk.snapshot = { ...disk.snapshot, mark }
    }
    expect(() => {
      full.boot()
      full.work()
    }).toThrow(FormerWitness)
  })

  it('never results from sending a snapshot without a state to a full server', () => {
    const full = follower({ log: [1], term: 2 })
    const empty = { mark: markOf(7, 1), bytes: new Uint8Array() }
    expect(() => full.receive('b', installOf(2, empty))).toThrow(FormerWitness)
    expect(full.disk.asked).toEqual([])
  })

  it('gets an error with its name and the remedy', () => {
    expect(new FormerWitness('c').message).toBe(
      'c was a witness, so its log has no commands, but the configuration makes it a full server. ' +
        'Remove c from the members, and add a server with another id and an empty disk',
    )
  })
})
