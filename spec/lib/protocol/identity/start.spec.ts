import { describe, expect, it } from 'vitest'
import { UnknownMembers, WrongServer } from '../../../../lib/protocol/errors.ts'
import { EMPTY } from '../harness/disk.ts'
import { heartbeat } from '../harness/messages.ts'
import {
  earlierDirectory,
  receive,
  saveAll,
  SHOP,
  started,
  unconfirmed,
  directoryOf,
} from './script.ts'

describe('the directory of a server', () => {
  it('a directory does not open for another server', () => {
    expect(() => started('b', 'abc', directoryOf('a', SHOP))).toThrow(WrongServer)
    expect(() => started('b', 'abc', directoryOf('a', SHOP))).toThrow(
      'this storage is the directory of server a, and was opened for b',
    )
  })

  it('a directory of an earlier version records its server at the first start', () => {
    const member = started('a', 'abc', earlierDirectory())
    member.save()
    expect(member.disk.identity).toMatchObject({ server: 'a', id: undefined, isConfirmed: false })
    expect(() => started('b', 'abc', member.disk.directory)).toThrow(WrongServer)
  })
})

describe('an empty log beside a confirmed identity', () => {
  it('an empty log is refused if the server has begun its cluster alone', () => {
    const { identity } = directoryOf('a', SHOP, 'a')
    expect(() => started('a', 'a', { ...EMPTY, term: 1, identity: identity! })).toThrow(
      'a has committed entries',
    )
  })

  it.each(['a', 'abc', ''])(
    'a server with the option members "%s" starts after it has saved only the identity of a leader',
    (option) => {
      const member = started('a', option)
      receive(member, 'b', SHOP, heartbeat(5))
      saveAll(member)
      expect(member.disk.directory).toMatchObject({ batches: [], identity: SHOP })
      expect(started('a', option, member.disk.directory).state.role.type).toBe('follower')
    },
  )
})

describe('options that name at least as many unknown members as known ones', () => {
  it.each([
    ['a', 'ab'],
    ['a', 'abc'],
    ['abc', 'abcdef'],
    ['abc', 'ade'],
  ])(
    'at least as many unknown members as known ones are refused, with the members %s and the option %s',
    (members, option) => {
      for (const identity of [SHOP, unconfirmed(SHOP)]) {
        const start = () => started('a', option, directoryOf('a', identity, members))
        expect(start).toThrow(UnknownMembers)
      }
    },
  )

  it.each([
    ['abc', 'a'],
    ['abc', 'abcde'],
    ['abc', 'abd'],
    ['abc', ''],
  ])(
    'fewer unknown members than known ones are accepted, with the members %s and the option %s',
    (members, option) => {
      const member = started('a', option, directoryOf('a', SHOP, members))
      expect(member.state.members.voters.join('')).toBe(members)
    },
  )

  it('unknown members are accepted while the log is empty', () => {
    const { identity } = directoryOf('a', SHOP, 'ab')
    expect(() => started('a', 'ac', { ...EMPTY, term: 1, identity: identity! })).not.toThrow()
  })

  it('unknown members are accepted if the log does not contain the initial members', () => {
    expect(started('a', 'abcdef', earlierDirectory()).state.members.voters).toHaveLength(6)
  })
})
