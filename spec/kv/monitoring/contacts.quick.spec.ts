import { whyLeaderless, type Notice } from 'rxraft'
import { NEVER, Subject } from 'rxjs'
import { afterEach, describe, expect, it } from 'vitest'
import { Contacts } from '../../../extensions/admin/monitoring/contacts.ts'
import { Peers } from '../../../node/calls/peers.ts'
import { cluster } from '../cluster.ts'
import { alone, start, stopAll } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(stopAll)

const members = (voters: string[], outgoing: string[] = []) => ({
  index: 0,
  voters,
  outgoing,
  learners: [],
  witnesses: [],
  addresses: {},
})

const heard =
  (...ids: string[]) =>
  (id: string) =>
    ids.includes(id)

describe('the reason for having no leader', () => {
  it.each([
    [members(['n1', 'n2', 'n3']), [], 'no leader: reaches 1 of 3 voters, missing n2, n3'],
    [
      members(['n1', 'n2', 'n3']),
      ['n3'],
      'no leader: reaches 2 of 3 voters, missing n2: enough to elect one, but none is elected yet',
    ],
    [
      members(['n1', 'n2', 'n3']),
      ['n2', 'n3'],
      'no leader: reaches 3 of 3 voters, and none is elected yet',
    ],
    [members(['n1', 'n2'], ['n1', 'n3']), ['n2'], 'no leader: reaches 2 of 3 voters, missing n3'],
    [
      { ...members(['n1', 'n2', 'n3']), witnesses: ['n3'] },
      ['n3'],
      'no leader: reaches 2 of 3 voters, missing n2: a witness elects no server that lacks its entries',
    ],
    [
      { ...members(['n1', 'n2', 'n3']), witnesses: ['n3'] },
      ['n2'],
      'no leader: reaches 2 of 3 voters, missing n3: enough to elect one, but none is elected yet',
    ],
    [members([]), [], 'no leader: this server is in no cluster yet'],
    [members(['n1', 'n\n2']), [], String.raw`no leader: reaches 1 of 2 voters, missing n\n2`],
  ] as const)('the reason names the missing voters: %j', (members, ids, sentence) => {
    const status = { id: 'n1', leader: undefined, members }
    expect(whyLeaderless(status, heard(...ids))).toBe(sentence)
    expect(whyLeaderless({ ...status, leader: 'n2' }, heard(...ids))).toBeUndefined()
  })
})

const notice = (code: string, peer: string): Notice => ({
  type: 'notice',
  source: 'transport',
  message: code,
  code,
  peer,
})

describe('contacts', () => {
  it('another server counts as reachable while it is connected, and 3 s longer', () => {
    const notice$ = new Subject<Notice>()
    let now = 0
    const tools = new Peers({ now: () => now })
    NEVER.pipe(tools.track(() => notice$)).subscribe()
    const contacts = new Contacts({ trace$: NEVER, tools })
    expect(contacts.isReachable('b')).toBe(false)
    notice$.next(notice('peer-connected', 'b'))
    now = 60_000
    notice$.next(notice('peer-refused', 'b'))
    expect(contacts.isReachable('b')).toBe(true)
    notice$.next(notice('peer-disconnected', 'b'))
    now = 62_999
    expect(contacts.isReachable('b')).toBe(true)
    now = 63_000
    expect(contacts.isReachable('b')).toBe(false)
  })

  it('the leader knows how many entries each follower lacks', async () => {
    const servers = await cluster('abc')
    const { node } = await servers.leader()
    const contacts = new Contacts(node)
    const all = await eventually(() => {
      const known = contacts.all()
      return known.length === 2 && known.every(({ lag }) => lag === 0) ? known : undefined
    })
    expect(all.map(({ id }) => id)).toEqual(['a', 'b', 'c'].filter((id) => id !== node.id))
    await eventually(() => all.every(({ id }) => contacts.isReachable(id)) || undefined)
  })

  it('a server that never responded has no last contact', async () => {
    const { node } = await start(alone())
    const contacts = new Contacts(node)
    const all = await eventually(() => (contacts.all().length > 0 ? contacts.all() : undefined))
    expect(all).toEqual([
      { id: 'b', lastContact: null },
      { id: 'c', lastContact: null },
    ])
  })
})
