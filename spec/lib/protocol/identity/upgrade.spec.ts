import { describe, expect, it } from 'vitest'
import { namingIn, type Naming } from '../../../../lib/protocol/entries/naming.ts'
import { ask, heartbeat, vote } from '../harness/messages.ts'
import {
  BANK,
  earlierDirectory,
  elect,
  receive,
  NONE,
  propose,
  sentBy,
  saveAll,
  SHOP,
  started,
  START,
  unconfirmed,
} from './script.ts'
import type { Server } from '../harness/server.ts'

const LATER = START + 500

/** Returns a server of the new version that leads a cluster of an earlier one, with its empty entry on disk. */
function leaderOf(learners = ''): Server {
  const member = started('a', 'abc', earlierDirectory(learners))
  elect(member, 'b', NONE)
  saveAll(member)
  return member
}

/** `from` acknowledges all entries. An earlier version sends no identity. */
function acknowledge(member: Server, from: string, isEarlier = false): void {
  const {
    term,
    log,
    cluster: { identity },
  } = member.state
  const identityOfSender = isEarlier ? undefined : unconfirmed(identity)
  receive(member, from, identityOfSender, { type: 'appended', term, match: log.lastIndex }, LATER)
  saveAll(member, LATER)
}

const namingOf = ({ state }: Server): Naming | undefined =>
  state.log.batches
    .slice(0, state.log.length)
    .map(namingIn)
    .find((naming) => naming !== undefined)

describe('a cluster that an earlier version created', () => {
  it('an earlier cluster gets its identity once every server has it on disk', () => {
    const member = leaderOf()
    const { id } = member.state.cluster.identity
    expect(member.disk.identity).toMatchObject({ id, isConfirmed: false })
    acknowledge(member, 'b')
    expect(namingOf(member)).toBeUndefined()
    acknowledge(member, 'c')
    expect(namingOf(member)?.identity).toBe(id)
    expect(member.state.cluster.identity.isConfirmed).toBe(false)
    acknowledge(member, 'b')
    expect(member.disk.identity).toMatchObject({ id, isConfirmed: true })
  })

  it('an earlier cluster gets no identity while a server does not report it', () => {
    const member = leaderOf()
    acknowledge(member, 'b')
    for (let i = 0; i < 3; i++) acknowledge(member, 'c', true)
    expect(namingOf(member)).toBeUndefined()
    receive(member, 'c', unconfirmed(BANK), { type: 'heartbeatReply', term: 2, round: 1 }, LATER)
    expect(namingOf(member)).toBeUndefined()
    acknowledge(member, 'c')
    expect(namingOf(member)).toBeDefined()
  })

  it('an earlier cluster gets no identity while a learner does not report it', () => {
    const member = leaderOf('d')
    for (const id of 'bc') acknowledge(member, id)
    expect(namingOf(member)).toBeUndefined()
    acknowledge(member, 'd')
    expect(namingOf(member)?.members.learners).toEqual(['d'])
  })

  it('an earlier cluster accepts commands before it has an identity', () => {
    expect(propose(leaderOf(), 1).answers).toMatchObject([{ type: 'accepted' }])
  })

  it('servers of an earlier cluster save the identity of their leader, and that of the next one', () => {
    const member = started('a', 'abc', earlierDirectory())
    saveAll(member)
    for (const [i, identity] of [SHOP, BANK].entries()) {
      receive(member, 'b', unconfirmed(identity), heartbeat(2 + i))
      saveAll(member)
      expect(member.disk.identity).toMatchObject(unconfirmed(identity))
      expect(member.disk.directory.batches).toHaveLength(2)
    }
  })

  it('an earlier cluster refuses no message before it has its identity', () => {
    const member = started('a', 'abc', earlierDirectory())
    expect(sentBy(receive(member, 'b', unconfirmed(BANK), ask(2, 2, 1), LATER))).toEqual([])
    expect(saveAll(member).flatMap((step) => sentBy(step, 'b'))).toEqual([vote(2)])
  })

  it('an earlier cluster differs from a cluster that has an identity', () => {
    const member = started('a', 'abc', earlierDirectory())
    saveAll(member)
    receive(member, 'b', SHOP, heartbeat(2))
    expect(member.state).toMatchObject({
      term: 1,
      log: { lastIndex: 2 },
      cluster: { identity: NONE },
    })
    expect([...member.state.cluster.otherClusters.keys()]).toEqual(['b'])
  })
})
