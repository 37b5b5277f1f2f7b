import { describe, expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../../../lib/protocol/additions/levels/levels.ts'
import { namingIn } from '../../../../lib/protocol/entries/naming.ts'
import { append, ask, heartbeat } from '../harness/messages.ts'
import {
  command,
  elect,
  firstEntry,
  receive,
  named,
  NONE,
  propose,
  saveAll,
  sentBy,
  SHOP,
  started,
  START,
  unconfirmed,
  directoryOf,
} from './script.ts'
import { EMPTY } from '../harness/disk.ts'
import type { Options, Server } from '../harness/server.ts'

const kindsOf = ({ state }: Server): string[] =>
  state.log.batches.slice(0, state.log.length).map(({ kind }) => kind)

/** Returns the first leader of a, b and c, with its first entry on disk. */
function firstLeader(): Server {
  const member = started('a', 'abc')
  elect(member, 'b', NONE)
  saveAll(member)
  return member
}

/** `b` acknowledges the first entry, which commits it. */
const commit = (member: Server) =>
  receive(member, 'b', unconfirmed(member.state.cluster.identity), {
    type: 'appended',
    term: 1,
    match: 1,
  })

describe('the first leader (rule 1)', () => {
  it('the first leader writes an identity and the initial members into entry 1', () => {
    const member = firstLeader()
    const naming = namingIn(member.disk.directory.batches[0]!)
    expect(naming).toEqual({
      identity: expect.stringMatching(/^[0-9a-f]{32}$/) as string,
      members: named('abc'),
      seal: LATEST_LEVEL,
    })
    expect(member.state.cluster.identity).toEqual({ id: naming!.identity, isConfirmed: false })
  })

  it('later leaders write an empty entry', () => {
    const member = started('a', 'abc', directoryOf('a', SHOP))
    elect(member, 'b', SHOP)
    expect(namingIn(member.state.log.batches[2]!)).toBeUndefined()
    expect(member.state.cluster.identity).toEqual(SHOP)
  })

  it('a server creates a new identity if it leads again after its log was dropped', () => {
    const member = firstLeader()
    const { id } = member.state.cluster.identity
    receive(member, 'c', unconfirmed(SHOP), heartbeat(2))
    saveAll(member)
    expect(member.state.log.lastIndex).toBe(0)
    elect(member, 'b', NONE)
    expect(member.state.cluster.identity.id).toMatch(/^[0-9a-f]{32}$/)
    expect(member.state.cluster.identity.id).not.toBe(id)
  })
})

describe('commands before the identity is confirmed (rule 2)', () => {
  it('commands wait until the first entry is committed, and this is on disk', () => {
    const member = firstLeader()
    expect(propose(member, 1).answers).toEqual([])
    expect(kindsOf(member)).toEqual(['noop'])
    commit(member)
    expect(member.state.commitIndex).toBe(1)
    expect(member.state.cluster.identity.isConfirmed).toBe(true)
    // After a crash at this point, another leader could still replace the log.
    expect(kindsOf(member)).toEqual(['noop'])
    member.now = START
    const { answers } = member.save()
    expect(member.disk.identity?.isConfirmed).toBe(true)
    expect(kindsOf(member)).toEqual(['noop', 'command'])
    expect(answers).toEqual([{ type: 'accepted', ticket: 1, index: 2, term: 1 }])
  })

  it('waiting commands enter the log in their order', () => {
    const member = firstLeader()
    for (const ticket of [1, 2, 3]) propose(member, ticket)
    commit(member)
    propose(member, 4)
    const accepted = saveAll(member).flatMap(({ answers }) => answers)
    expect(accepted.map(({ ticket }) => ticket)).toEqual([1, 2, 3, 4])
  })

  it('waiting commands are refused if the leader steps down', () => {
    const member = firstLeader()
    for (const ticket of [1, 2]) propose(member, ticket)
    const { answers } = receive(member, 'b', NONE, ask(2, 5, 1), START + 10_000)
    expect(answers).toEqual([
      { type: 'notLeader', ticket: 1, leader: undefined },
      { type: 'notLeader', ticket: 2, leader: undefined },
    ])
  })

  it('waiting commands are refused if the leader steps down before its disk has answered', () => {
    const member = firstLeader()
    propose(member, 1)
    commit(member)
    const { answers } = receive(member, 'c', member.state.cluster.identity, heartbeat(2))
    expect(answers).toEqual([{ type: 'notLeader', ticket: 1, leader: undefined }])
    saveAll(member)
    expect(kindsOf(member)).toEqual(['noop'])
  })

  it('waiting commands are refused if another leader makes this server drop its log', () => {
    const member = firstLeader()
    propose(member, 1)
    const { answers } = receive(member, 'c', unconfirmed(SHOP), heartbeat(2))
    expect(answers).toEqual([{ type: 'notLeader', ticket: 1, leader: undefined }])
    expect(member.state).toMatchObject({ term: 2, role: { type: 'follower' } })
    saveAll(member)
    expect(kindsOf(member)).toEqual([])
  })

  it('waiting commands are refused if there are too many', () => {
    const member = firstLeader()
    let ticket = 0
    while (propose(member, ++ticket).answers.length === 0);
    expect(propose(member, ++ticket).answers).toEqual([{ type: 'overloaded', ticket }])
    expect(ticket).toBeGreaterThan(100)
  })
})

describe('the option `members` (rule 8)', () => {
  const votersOf = ({ state }: Server): string => state.members.voters.join('')

  it('the option counts while the log is empty', () => {
    expect(votersOf(started('a', 'abc'))).toBe('abc')
    expect(votersOf(started('a', 'ab', { ...EMPTY, term: 3 }))).toBe('ab')
  })

  it.each([SHOP, unconfirmed(SHOP)])(
    'the option is ignored once the log has an entry: %o',
    (identity) => {
      expect(votersOf(started('a', 'a', directoryOf('a', identity)))).toBe('abc')
      expect(votersOf(started('a', 'abcd', directoryOf('a', identity)))).toBe('abc')
    },
  )

  it('the log of a leader takes the place of the option', () => {
    const member = started('d', 'abcd')
    receive(member, 'a', SHOP, heartbeat(1))
    saveAll(member)
    receive(member, 'a', SHOP, append(1, [0, 0], [firstEntry(SHOP)]))
    expect(votersOf(member)).toBe('abc')
  })

  it('the option makes no leader of a server that knows its cluster, but has no log yet', () => {
    const { identity } = directoryOf('a', SHOP)
    const member = started('a', 'a', { ...EMPTY, term: 1, identity: identity! })
    member.now = START + 500
    member.take({ type: 'electionTimeout' })
    saveAll(member)
    expect(member.state.role.type).toBe('follower')
    expect(member.state.term).toBe(1)
  })
})

describe('forwarded batches before the identity is confirmed', () => {
  /** Forwards batches with these numbers to a first leader. Returns the numbers that it accepts once it can. */
  function acceptedOf(sequences: readonly number[], options: Options = {}): number[] {
    const member = firstLeader()
    const config = { ...member.state.config, ...options }
    member.state = { ...member.state, config }
    const { count, bytes } = command(1, 1)
    const batch = { term: 1, channel: 7, lowest: 0, isRequest: false, count, bytes }
    const identity = unconfirmed(member.state.cluster.identity)
    for (const sequence of sequences)
      receive(member, 'c', identity, { type: 'forward', sequence, ...batch })
    expect(kindsOf(member)).toEqual(['noop'])
    commit(member)
    const replies = saveAll(member).flatMap((step) => sentBy(step, 'c'))
    const accepted = replies.flatMap((it) => (it.type === 'forwarded' ? [it.sequence] : []))
    expect(member.state.log.lastIndex).toBe(1 + new Set(accepted).size)
    return accepted
  }

  it.each<[string, number[], Options, number[]]>([
    ['enter the log in their order, without a second sending', [0, 1, 2], {}, [0, 1, 2]],
    ['enter the log once if they arrive twice', [0, 0, 1], {}, [0, 0, 1]],
    ['do not enter the log behind a gap', [0, 2], {}, [0]],
    ['are kept up to a window of messages', [0, 1, 2], { maxInflightMessages: 2 }, [0, 1]],
    ['are kept up to a window of bytes', [0, 1, 2], { maxInflightBytes: 20 }, [0]],
  ])('forwarded batches %s', (_, sequences, options, accepted) => {
    expect(acceptedOf(sequences, options)).toEqual(accepted)
  })
})
