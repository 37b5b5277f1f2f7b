import { filter, noop, pipe } from 'rxjs'
import type { Status, Transport } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { isNote, readNote, type Note } from '../../../lib/protocol/additions/notes/notes.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import { Servers } from '../machines/starts/servers.ts'

const sum = {
  initial: 0,
  apply: (total: number, by: number) => [total + by, total + by],
  query: (total: number) => total,
}

/** Servers with one command, of which `a` leads. */
function used(members = 'abc', options = {}): Servers {
  const servers = new Servers(sum, members, { priorities: {}, ...options })
  const [leader] = leaders(servers, members)
  servers.finish(servers.cluster.node(leader!).transfer('a'))
  servers.cluster.pass(100)
  servers.apply(1)
  return servers
}

function statusOf({ cluster }: Servers, id: string): Status {
  let status: Status | undefined
  cluster
    .node(id)
    .status$.subscribe((it) => (status = it))
    .unsubscribe()
  return status!
}

const leaders = (servers: Servers, ids: string): string[] =>
  [...ids].filter((id) => statusOf(servers, id).role === 'leader')

const read = (servers: Servers, id: string) => servers.finish(servers.cluster.node(id).query(null))

const repair = ({ cluster }: Servers, id: string, from: string) =>
  cluster.node(id).repair({ from, timeout: 60_000 }).subscribe({ error: noop })

const lead = (servers: Servers, id: string, ids: string) =>
  servers.finish(servers.cluster.node(leaders(servers, ids)[0]!).transfer(id))

/** A transport that loses these notes of its server. */
const without = ({ cluster }: Servers, id: string, type: Note['type']): Transport =>
  pipe(
    filter(({ message }: Envelope) => !isNote(message) || readNote(message)?.type !== type),
    cluster.join(id),
  )

/** Each keeps `b` from answering, while `a` and `c` can. `d` is down. */
const TROUBLES: [string, (servers: Servers) => void][] = [
  ['its repair has lost its source', (servers) => void repair(servers, 'b', 'd')],
  [
    'the chunks of its repair do not arrive',
    (servers) => {
      servers.start(sum, 'b', { transport: without(servers, 'b', 'fetch') }, 500)
      repair(servers, 'b', 'a')
    },
  ],
]

describe.each(TROUBLES)('a server that cannot answer, because %s,', (_, trouble) => {
  function troubled(options = {}): Servers {
    const servers = used('abcd', options)
    servers.cluster.crash('d')
    trouble(servers)
    servers.cluster.pass(10)
    return servers
  }

  it('is not ready', () => {
    const servers = troubled()
    expect([...'abc'].map((id) => statusOf(servers, id).isReady)).toEqual([true, false, true])
  })

  it('transfers the leadership to one that can, which keeps it', () => {
    const servers = troubled()
    expect(lead(servers, 'b', 'abc')).toBe('b')
    servers.cluster.pass(1_500)
    const { leader, term } = statusOf(servers, 'b')
    expect(read(servers, leader!)).toBe(1)
    servers.cluster.pass(2_000)
    expect(statusOf(servers, 'b').term).toBe(term)
  })

  it('gets the leadership by its priority only when it can again', () => {
    const servers = troubled()
    const { term } = statusOf(servers, 'a')
    servers.finish(servers.cluster.node('a').change({ priorities: { b: 5 } }))
    servers.cluster.pass(4_000)
    expect(statusOf(servers, 'a')).toMatchObject({ role: 'leader', term })
    servers.start(sum, 'b', {}, 4_000)
    expect(leaders(servers, 'abc')).toEqual(['b'])
  })
})

it('the check of a start does not wait for a voter under repair', () => {
  const servers = used('abc', { witnesses: ['c'] })
  servers.start(sum, 'b', { transport: without(servers, 'b', 'fetch') }, 500)
  repair(servers, 'b', 'a')
  servers.cluster.pass(10)
  servers.start(sum, 'a', {}, 1_000)
  expect([servers.outcome('a'), servers.warnings]).toEqual(['ready', []])
})

describe('a leader that cannot answer', () => {
  it('transfers its leadership while it waits for the check of its start', () => {
    const servers = used()
    servers.cluster.crash('c')
    // With one voter against it, the check waits 2 s for the other.
    servers.start({ ...sum, apply: (total: number) => [total + 2, 0] }, 'b', {}, 200)
    expect(lead(servers, 'b', 'ab')).toBe('b')
    servers.cluster.pass(1_300)
    expect([servers.outcome('b'), leaders(servers, 'ab')]).toEqual(['waits', ['a']])
  })

  it('keeps its leadership through a short repair', () => {
    const servers = used()
    const { term } = statusOf(servers, 'a')
    const call = repair(servers, 'a', 'b')
    servers.cluster.pass(2_000)
    expect(call.closed).toBe(true)
    expect(statusOf(servers, 'a')).toMatchObject({ role: 'leader', term, isReady: true })
  })

  it('keeps its leadership while no other voter can, and transfers it to the first that can', () => {
    const servers = used('abcd')
    servers.cluster.crash('d')
    const { term } = statusOf(servers, 'a')
    const [, , ofC] = [...'abc'].map((id) => repair(servers, id, 'd'))
    servers.cluster.pass(3_000)
    expect(statusOf(servers, 'a')).toMatchObject({ role: 'leader', term, isReady: false })
    ofC!.unsubscribe()
    servers.cluster.pass(1_000)
    expect([leaders(servers, 'abc'), read(servers, 'c')]).toEqual([['c'], 1])
  })
})
