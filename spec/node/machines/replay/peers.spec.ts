import { filter, pipe } from 'rxjs'
import type { Envelope, Transport } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { isNote } from '../../../../lib/protocol/additions/notes/notes.ts'
import { changed, first, renamed, type Shop } from './releases.ts'
import { databases, dropping, Theatre } from './theatre.ts'

const SOLD = { '1A': 'ada' }
const oldDirectory = () => dropping('findings')
const stopped = (peer?: unknown) => ({ code: 'replay-failed', peer })
const somePeer = expect.stringMatching(/^[abc]$/) as unknown

describe.each([
  ['a reducer', () => (_id: string, type?: string) => (type ? renamed : first)],
  ['a database', databases],
])('with %s, a broken release never turns ready, and its rollback needs no repair,', (_, make) => {
  function expectRefusal(theatre: Theatre, id: string, working: Shop): void {
    theatre.cluster.pass(600)
    expect([theatre.errors[id], theatre.ready.has(id)]).toMatchObject([stopped(somePeer), false])
    expect(theatre.read('a')).toEqual(SOLD)
    theatre.start(working, id, {}, 1_500)
    expect(theatre.read(id)).toEqual(SOLD)
    expect(theatre.notices.filter((it) => /diverged|differs/.test(it))).toEqual([])
  }

  it('on a new server', () => {
    const release = make()
    const theatre = new Theatre('abc', undefined, (id) => release(id))
    theatre.book('1A')
    theatre.start(release('d', 'reserve'), 'd', { snapshotEntries: 1 }, 0)
    theatre.finish(theatre.cluster.node('a').change({ learners: ['d'] }))
    expectRefusal(theatre, 'd', release('d'))
  })

  it('on a server that was down during the command', () => {
    const release = make()
    const theatre = new Theatre('abc', undefined, (id) => release(id))
    theatre.cluster.crash('c')
    theatre.book('1A')
    theatre.start(release('c', 'reserve'), 'c')
    expectRefusal(theatre, 'c', release('c'))
  })
})

it('a server with an older directory asks its peers', () => {
  const theatre = new Theatre('abc', oldDirectory)
  theatre.book('1A')
  theatre.start(renamed, 'c')
  expect([theatre.errors.c, theatre.ready.has('c')]).toMatchObject([stopped(somePeer), false])
})

it('one bookmark stops a whole cluster that restarts with a broken release', () => {
  const theatre: Theatre = new Theatre('abc', (id) => (id === 'c' ? dropping() : oldDirectory()))
  theatre.book('1A')
  theatre.cluster.pass(1_100)
  theatre.start(renamed, 'abc', {}, 3_000)
  expect(theatre.errors).toMatchObject({ a: stopped('c'), b: stopped('c'), c: stopped() })
  expect(theatre.ready.size).toBe(0)
  theatre.start(first, 'abc')
  expect(theatre.read()).toEqual(SOLD)
})

describe('an ordinary failure that a server has not saved', () => {
  function withFailure(): Theatre {
    const theatre = new Theatre('abc', () => dropping('failed', 'findings'))
    for (const seat of ['1A', '1A']) theatre.book(seat)
    return theatre
  }

  it.each(['c', 'abc'])('costs a round trip in a restart of %s', (ids) => {
    const theatre = withFailure()
    theatre.start(first, ids)
    expect([theatre.ready.size, theatre.read('c')]).toEqual([3, SOLD])
  })

  it('waits 2 s for a peer that is down', () => {
    const theatre = withFailure()
    theatre.cluster.crash('b')
    theatre.start(first, 'c', {}, 1_900)
    expect(theatre.ready.has('c')).toBe(false)
    theatre.cluster.pass(600)
    expect(theatre.ready.has('c')).toBe(true)
    expect(theatre.notices).not.toContain('c replay-unconfirmed')
  })

  it('passes with a warning among peers that know no notes', () => {
    const theatre = withFailure()
    theatre.start(first, 'c', { transport: withoutNotes(theatre) }, 2_500)
    expect([theatre.ready.has('c'), theatre.notices]).toEqual([
      true,
      expect.arrayContaining(['c replay-unconfirmed']),
    ])
  })
})

it('a bookmark says nothing of the failures that its snapshot covers', () => {
  const theatre = new Theatre()
  const { cluster } = theatre
  theatre.book('1A')
  cluster.crash('c')
  theatre.book('1A')
  cluster.pass(100)
  theatre.finish(cluster.node('b').snapshot())
  theatre.book('1A')
  cluster.pass(100)
  // Without a leader, b stays in its replay, and answers c with its bookmark.
  const withoutLeader = pipe(
    cluster.join('b'),
    filter((event) => !('from' in event) || event.from !== 'a'),
  )
  theatre.start(first, 'b', { transport: withoutLeader }, 0)
  theatre.start(first, 'c', {}, 2_500)
  expect([theatre.errors.c, theatre.ready.has('c')]).toEqual([undefined, true])
})

it('a leader that hands over at its stop keeps its hash on a storage of a user', async () => {
  const theatre = new Theatre('abc', () => dropping())
  theatre.book('1A')
  await theatre.stop('a')
  theatre.start(changed, 'a', { strict: true })
  expect(theatre.errors.a).toMatchObject({ code: 'replay-differs' })
})

const withoutNotes = ({ cluster }: Theatre): Transport =>
  pipe(
    filter(({ message }: Envelope) => !isNote(message)),
    cluster.join('c'),
  )

it('a server that is cut off does not take silence for consent', () => {
  const theatre = new Theatre('abc', oldDirectory)
  theatre.book('1A')
  theatre.start(renamed, 'c', {}, 0)
  const doubts$ = theatre.cluster.node('c').tools.steps$
  doubts$.pipe(filter(({ committed }) => committed.length > 0)).subscribe({
    next: () => theatre.cluster.partition([['a', 'b'], ['c']]),
    error: () => undefined,
  })
  theatre.cluster.pass(3_000)
  theatre.cluster.partition([['a', 'b', 'c']])
  theatre.cluster.pass(600)
  expect([theatre.errors.c, theatre.ready.has('c')]).toMatchObject([stopped(somePeer), false])
})
