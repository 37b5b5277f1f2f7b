import { filter, pipe } from 'rxjs'
import { combine, defineMachine, type Envelope } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { isNote, readNote } from '../../../../lib/protocol/additions/notes/notes.ts'
import { rulesOf } from '../../../../lib/support/commandRules.ts'
import { book, booking, first, renamed, shop, type Shop } from './releases.ts'
import { databases, Theatre, type Options } from './theatre.ts'

const RESERVE = { ...booking('2B'), type: 'reserve' }
const BOOKED = { type: 'applied', result: 'booked' }
const both = shop({ book, reserve: book })

const refused = (text: string) => ({
  code: 'command-failed',
  index: 0,
  retryable: true,
  message: expect.stringContaining(text) as unknown,
})

const propose = (theatre: Theatre, id: string, command: unknown) =>
  theatre.finish(theatre.cluster.node(id).propose(command as typeof RESERVE))

/** Like a server of an older release, it tells no list. */
const silent = ({ cluster }: Theatre, id: string): Options => ({
  transport: pipe(
    filter(({ message }: Envelope) => !isNote(message) || readNote(message)?.type !== 'commands'),
    cluster.join(id),
  ),
})

const reducers = () => (_id: string, type?: string) => (type ? renamed : first)

function namedDatabases(): (id: string, type?: string) => Shop {
  const release = databases()
  return (id, type) => ({ ...release(id, type), commandRules: rulesOf(type ? renamed : first) })
}

describe.each([
  ['a reducer', reducers],
  ['a database', namedDatabases],
])('with %s that has nothing to replay, a renamed command', (_, make) => {
  it('stays out of the log under both names, until the deploy has ended', () => {
    const release = make()
    const theatre = new Theatre('abc', undefined, (id) => release(id))
    theatre.start(release('c', 'reserve'), 'c')
    expect(theatre.book('1A')).toMatchObject(refused('c runs code without the command "book"'))
    expect(propose(theatre, 'c', RESERVE)).toMatchObject(refused('the command "reserve"'))
    for (const id of 'ba') theatre.start(release(id, 'reserve'), id, {}, 1_500)
    expect(propose(theatre, 'c', RESERVE)).toMatchObject(BOOKED)
    expect([...'abc'].map((id) => theatre.read(id))).toEqual(Array(3).fill({ '2B': 'ada' }))
  })

  it('that passes the gate stops the server that lacks it, and the rollback needs no repair', () => {
    const release = make()
    const theatre = new Theatre('abc', undefined, (id) => release(id))
    theatre.start(release('c', 'reserve'), 'c', silent(theatre, 'c'))
    expect(theatre.book('1A')).toMatchObject(BOOKED)
    theatre.cluster.pass(600)
    expect(theatre.errors.c).toMatchObject({ code: 'replay-failed', type: 'book' })
    theatre.start(release('c'), 'c', {}, 1_500)
    expect(theatre.read('c')).toEqual({ '1A': 'ada' })
    expect(theatre.notices.filter((it) => /diverged|differs/.test(it))).toEqual([])
  })
})

describe('a new command without `since`', () => {
  it('waits for the last server, while the old commands go on', () => {
    const theatre = new Theatre()
    for (const id of 'cb') {
      theatre.start(both, id)
      expect(propose(theatre, id, RESERVE)).toMatchObject(refused('the command "reserve"'))
      expect([theatre.book(`${id}1`), theatre.book(`${id}2`, id)]).toMatchObject([BOOKED, BOOKED])
    }
    theatre.start(both, 'a', {}, 1_500)
    expect(propose(theatre, 'c', RESERVE)).toMatchObject(BOOKED)
  })

  it('is refused in a call that comes before the server knows its peers', async () => {
    const theatre = new Theatre()
    theatre.start(both, 'c', {}, 0)
    const call = theatre.cluster.settle(theatre.cluster.node('c').apply(RESERVE))
    await expect(call).rejects.toMatchObject(refused('the command "reserve"'))
  })

  it('is refused in the retry of a proposal that found no leader', () => {
    const theatre = new Theatre()
    theatre.start(both, 'c', {}, 0)
    const call$ = theatre.cluster.node('c').propose(RESERVE)
    expect(theatre.finish(call$)).toMatchObject({ code: 'not-leader' })
    theatre.cluster.pass(600)
    expect(theatre.finish(call$)).toMatchObject(refused('the command "reserve"'))
  })

  it('passes 10 s after the member that lacks it has died', () => {
    const theatre = new Theatre()
    theatre.start(both, 'ab', {}, 1_500)
    theatre.cluster.crash('c')
    expect(propose(theatre, 'a', RESERVE)).toMatchObject(refused('c runs code'))
    theatre.cluster.pass(12_000)
    expect(propose(theatre, 'a', RESERVE)).toMatchObject(BOOKED)
  })
})

it('members that are down or tell nothing hold no command back', () => {
  const theatre = new Theatre()
  theatre.cluster.crash('c')
  theatre.start(first, 'b', silent(theatre, 'b'))
  theatre.start(first, 'a', {}, 1_500)
  expect(theatre.book('1A')).toMatchObject(BOOKED)
})

it('code that fails its replay holds no command back', () => {
  const theatre = new Theatre()
  theatre.book('1A')
  theatre.start(renamed, 'c')
  expect(theatre.book('1B')).toMatchObject(BOOKED)
})

it('a command that all servers lack is an ordinary failure', () => {
  // Without its rules, a machine lets any command into the log, as older releases do.
  const gateless = { ...first, commandRules: undefined }
  const theatre = new Theatre('abc', undefined, (id) => (id === 'a' ? gateless : first))
  expect(propose(theatre, 'a', RESERVE)).toMatchObject({ code: 'command-failed', retryable: false })
  expect(theatre.book('1A', 'b')).toMatchObject(BOOKED)
  expect(theatre.errors).toEqual({})
})

describe('a combined machine', () => {
  const flags = defineMachine({ initial: 0, commands: { set: () => [1, 'booked'] } })
  const plain = { ...first, commandRules: undefined }
  const seat = booking('1A')

  it.each([
    ['a part', combine({ first, flags }), combine({ first }), ['flags', { type: 'set' }], 'part'],
    [
      'a command of a part',
      combine({ first }),
      combine({ first: renamed }),
      ['first', seat],
      'command',
    ],
    ['`main`', first, combine({ first }), seat, 'command'],
  ])('refuses what a member lacks: %s', (_, own, other, command, kind) => {
    const theatre = new Theatre('abc', undefined, (id) => (id === 'c' ? other : own) as Shop)
    expect(propose(theatre, 'a', command)).toMatchObject(refused(`without the ${kind}`))
  })

  it('takes a plain `apply` of a member to know every command', () => {
    const release = (id: string) =>
      combine({ first: id === 'c' ? plain : first, flags }, { main: 'first' }) as unknown as Shop
    expect(new Theatre('abc', undefined, release).book('1A')).toMatchObject(BOOKED)
  })
})
