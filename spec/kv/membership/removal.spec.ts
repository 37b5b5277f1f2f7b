import { mkdirSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import {
  firstValueFrom,
  lastValueFrom,
  fromEvent,
  merge,
  skip,
  takeUntil,
  toArray,
  type Observable,
} from 'rxjs'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { parseMemberAddresses } from '../../../extensions/admin/addresses.ts'
import { join } from '../../../kv/serve/membership/join.ts'
import { writeMembershipMarker, wasMember } from '../../../kv/serve/membership/membershipMarker.ts'
import {
  isRemovedFrom,
  watchRemoval,
  Removed,
  type Membership,
} from '../../../kv/serve/membership/removal.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import { cluster } from '../cluster.ts'
import { alone, start, stopAll, listen } from '../support.ts'

afterEach(stopAll)

const temporary = temporaryDirectories()

const PAUSE = 20

const membership = (index: number, ids: string, committed = true): Membership => ({
  index,
  committed,
  members: [...ids].map((id) => ({ id, role: 'voter' })),
})

const member = (index: number) => ({
  id: 'c',
  members: {
    index,
    voters: ['a', 'b', 'c'],
    outgoing: [],
    learners: [],
    witnesses: [],
    addresses: {},
  },
})

/** Expects no value and no error while a server gets ten requests. */
async function expectSilence(source$: Observable<unknown>, asked: Server): Promise<void> {
  const enough$ = fromEvent(asked, 'request').pipe(skip(9))
  expect(await lastValueFrom(source$.pipe(takeUntil(enough$), toArray()))).toEqual([])
}

describe('a server that was removed', () => {
  it('a removed server notices it, from its own log or from others [F35]', async () => {
    const servers = await cluster('abc')
    const { node } = await servers.follower()
    const removed = lastValueFrom(watchRemoval(node, 'rxraft', { wasMember: true, pause: PAUSE }))
    const leader = await servers.leader()
    expect((await leader.ask(`/members/${node.id}`, { method: 'DELETE' })).status).toBe(200)
    await expect(removed).rejects.toThrow(`the cluster has removed ${node.id}`)
  })

  it('a server notices it though no check has seen it as a member', async () => {
    const servers = await cluster('abc')
    const { node } = await servers.follower()
    const leader = await servers.leader()
    const told = firstValueFrom(node.removed$)
    expect((await leader.ask(`/members/${node.id}`, { method: 'DELETE' })).status).toBe(200)
    await told
    const removed = firstValueFrom(watchRemoval(node, 'rxraft', { pause: PAUSE }))
    await expect(removed).rejects.toThrow(`the cluster has removed ${node.id}`)
  })

  it('a server does not count as removed if it has a leader, or if no one knows', async () => {
    const servers = await cluster('ab', 'c')
    await servers.leader()
    const broken = createServer(({ socket }) => socket.destroy())
    const contacts = [await listen(broken)]
    onTestFinished(() => void broken.close())
    const all = ['a', 'c'].map((id) =>
      watchRemoval(servers.server(id).node, 'rxraft', {
        contacts,
        pause: PAUSE,
      }),
    )
    await expectSilence(merge(...all), broken)
  })

  it('a server ignores members of another cluster', async () => {
    const servers = await cluster('ab', 'c')
    const other = await servers.leader()
    // This server has no leader, and the cluster does not know it.
    const lonely = await start({ ...alone(), id: 'c' })
    const contacts = [other.url]
    const asked = (name: string, wasMember = true) =>
      watchRemoval(lonely.node, name, { contacts, wasMember, pause: PAUSE })
    await expectSilence(asked('shop'), other.server)
    await expect(lastValueFrom(asked('rxraft'))).rejects.toThrow(Removed)
    // A server that never was a member is not "removed": it runs on, since it may still be added.
    const said =
      /^c is not a member of cluster "rxraft" [0-9a-f]{8}… \(a, b\)\. Add it: rxraft members add c/
    expect(await firstValueFrom(asked('rxraft', false))).toMatch(said)
  })

  it('a removed server does not join again, because its directory says that it was a member', async () => {
    const servers = await cluster('abc')
    const follower = await servers.follower()
    const leader = await servers.leader()
    const { id } = follower.node
    const directory = temporary()
    mkdirSync(directory, { recursive: true })
    await lastValueFrom(writeMembershipMarker(follower.node, directory), {
      defaultValue: undefined,
    })
    await leader.ask(`/members/${id}`, { method: 'DELETE' })
    const past = { wasMember: wasMember(directory), pause: PAUSE }
    const removed = lastValueFrom(watchRemoval(follower.node, 'rxraft', past))
    await expect(removed).rejects.toThrow(Removed)
    const joining = {
      id,
      cluster: 'rxraft',
      contacts: [leader.url],
      as: 'learners',
      ...parseMemberAddresses(servers.places[id]!),
    } as const
    const again = lastValueFrom(join(follower.node, joining, directory), {
      defaultValue: 'still in',
    })
    // Its log may only say that it is leaving. It must not join again for that reason.
    expect(await again.catch((error: unknown) => error)).toSatisfy(
      (end: unknown) => end === 'still in' || end instanceof Removed,
    )
    const { members } = (await leader.ask('/members')).json as unknown as Membership
    expect(members.map((member) => member.id)).not.toContain(id)
  })
})

describe('the members that another server reports', () => {
  it.each([
    ['that it is a member', false, membership(9, 'abc')],
    ['that it is no member', true, membership(9, 'ab')],
    ['that it is no member, which is not committed', false, membership(9, 'ab', false)],
    ['who the members were before it joined', false, membership(5, 'ab')],
  ])('a server checks whether it was removed when another one says %s', (_, expected, known) =>
    expect(isRemovedFrom(known, member(7))).toBe(expected),
  )
})
