// What proves the same login, and what a client of 0.9 or a server of 0.9 makes of it.
import { describe, expect, it } from 'vitest'
import { defineMachine } from 'rxraft'
import type { connect, ConnectOptions } from 'rxraft/client'
import type { Caller } from 'rxraft/client/websocket'
import { libraryOf, type Library } from '../../../../tools/rig/released.ts'
import { credentialOf, jwt, TOKENS, userIn } from './jwt.ts'
import { PATHS, VirtualSite } from './virtualSite.ts'

const machine = defineMachine({
  initial: 0,
  commands: { save: (n, { user }: { user: string }) => [n + 1, user] },
})

interface Credentials {
  readonly token?: string
  readonly cookie?: string
}

interface Setup extends Pick<ConnectOptions, 'userOf' | 'token'> {
  readonly isNamed?: boolean
  readonly connectTo?: typeof connect
  readonly server?: Pick<Library, 'serveWebSockets'>
}

async function open(first: Credentials, { isNamed, connectTo, server, ...options }: Setup = {}) {
  const world = { stored: first, isDown: false, ended: new Set<string | undefined>() }
  const site = await VirtualSite.open(
    PATHS['round robin'],
    {
      checkRequest(request) {
        if (world.isDown) throw new Error('the database is down')
        return isNamed ? { user: userIn(credentialOf(request))! } : undefined
      },
      allow: {
        command(command, { request }: Caller) {
          const credential = credentialOf(request!)
          Object.assign(command as object, { user: userIn(credential) })
          return !world.ended.has(credential)
        },
      },
    },
    1,
    { machine, log: false, ...(server && { server }) },
  )
  const token = () => world.stored.token
  const page = site.client({ token, ...options }, connectTo, () => world.stored.cookie ?? '')
  const save = () => page.apply({ type: 'save' }).catch((error: unknown) => error)
  const cut = () => site.dials.forEach((it) => it.cut())
  /** Returns how a command ends that waits while the credentials change. */
  async function acrossOutage(next: Credentials, meanwhile?: () => void): Promise<unknown> {
    world.isDown = true
    cut()
    await site.pass(100)
    const waiting = save()
    world.stored = next
    meanwhile?.()
    // An attempt with the former credentials fails too.
    await site.pass(200)
    world.isDown = false
    return site.settle(waiting)
  }
  const atFirst = await site.settle(save())
  return { site, page, world, save, cut, acrossOutage, atFirst }
}

const changed = (words: string, outcome = 'none'): unknown =>
  expect.objectContaining({
    kind: 'login-changed',
    outcome,
    message: expect.stringContaining(words) as unknown,
  })

const NAME_IT = 'checkRequest return { user: id }'
const ann = { cookie: 'id=ann-1; ad=1' }
const bob = { cookie: 'id=bob-1; ad=1' }
const app = { token: jwt({ sub: 'webapp' }) }
const advised: Setup['userOf'] = (_, claims) =>
  claims.sub && JSON.stringify([claims['iss'], claims.sub])
const named = { isNamed: true }
const withNonce = (nonce: number) => ({ token: jwt({ sub: 'ann', nonce }) })

it.each<[string, Credentials, Credentials, Setup, unknown]>([
  ['the same cookies', ann, { cookie: 'ad=1; id=ann-1' }, {}, 'ann'],
  ['the cookie of another user', ann, bob, {}, changed('cookies')],
  ['a logout', ann, {}, {}, changed('cookies')],
  ['any other cookie', ann, { cookie: 'id=ann-1; ad=2' }, {}, changed(NAME_IT)],
  ['a new cookie of the named user', ann, { cookie: 'id=ann-2' }, named, 'ann'],
  ['another named user', ann, bob, named, changed('another user')],
  ['the same opaque token', { token: 'ann-1' }, { token: 'ann-1' }, {}, 'ann'],
  ['a new token of the named user', { token: 'ann-1' }, { token: 'ann-2' }, named, 'ann'],
  [
    'the same token beside another cookie',
    { token: 'ann-1', ...ann },
    { token: 'ann-1', ...bob },
    {},
    changed('cookies'),
  ],
  [
    'a renewed JWT beside another cookie',
    { token: TOKENS.JWT('ann'), ...ann },
    { token: TOKENS.JWT('ann'), ...bob },
    {},
    changed('cookies'),
  ],
  [
    'a renewed JWT beside the same cookie',
    { token: TOKENS.JWT('ann'), ...ann },
    { token: TOKENS.JWT('ann'), ...ann },
    {},
    'ann',
  ],
  [
    'the same JWT beside another cookie',
    { ...app, ...ann },
    { ...app, ...bob },
    {},
    changed('cookies'),
  ],
  ['a constant JWT beside another cookie', ann, bob, app, changed('cookies')],
  [
    'another cookie beside a user whom userOf names',
    { token: TOKENS.JWT('ann'), ...ann },
    { token: TOKENS.JWT('ann') },
    { userOf: advised },
    'ann',
  ],
  [
    'the same subject of another issuer, with the advised line',
    { token: jwt({ sub: 'ann', iss: 'a' }) },
    { token: jwt({ sub: 'ann', iss: 'b' }) },
    { userOf: advised },
    changed('another user'),
  ],
  [
    'another claim',
    withNonce(1),
    withNonce(2),
    {},
    changed(
      '"nonce" of the token differs. Only if neither that claim nor a cookie changes in whose name or where a command runs, add to connect(): userOf: (_, claims) => claims.sub && JSON.stringify([claims.iss, claims.sub])',
    ),
  ],
  ['another claim, with that line', withNonce(1), withNonce(2), { userOf: advised }, 'ann'],
  [
    'a userOf that the server contradicts',
    { token: 'ann-1' },
    { token: 'bob-1' },
    { ...named, userOf: () => 1 },
    changed('another user'),
  ],
])('a command that waits meets %s', async (_, first, next, setup, end) => {
  expect(await (await open(first, setup)).acrossOutage(next)).toEqual(end)
})

it.each([
  [{}, changed(NAME_IT)],
  [named, 'ann'],
])('after reconnect(), the same cookie is proof only with a user: %o', async (setup, end) => {
  const { page, acrossOutage } = await open(ann, setup)
  expect(await acrossOutage(ann, () => page.reconnect())).toEqual(end)
})

it('a command whose answer is lost has an unknown outcome, and the next user goes on', async () => {
  const { site, world, save, cut } = await open(ann)
  const sent = save()
  await site.pass(20)
  world.stored = bob
  cut()
  expect(await site.settle(sent)).toEqual(changed('cookies', 'unknown'))
  expect(await site.settle(save())).toBe('bob')
})

it.each([
  ['ann-2', 'ann'],
  ['bob-1', changed('another user')],
])('a refused command of a named user meets the token %s', async (token, end) => {
  const { site, world, save } = await open({ token: 'ann-1' }, named)
  world.ended.add('ann-1')
  world.stored = { token }
  expect(await site.settle(save())).toEqual(end)
})

it('a command after reconnect() goes with a token that is given only once', async () => {
  const { site, page, save } = await open({}, { token: () => TOKENS.opaque('ann') })
  page.reconnect()
  expect(await site.settle(save())).toBe('ann')
})

it.each([
  ['fails with cookies', bob.cookie, {}, changed('had not been connected')],
  ['fails with cookies beside a JWT', bob.cookie, app, changed('had not been connected')],
  ['is sent without', '', {}, undefined],
  ['is sent with only a JWT', '', app, 'webapp'],
])(
  'a command that has waited through a failed first attempt %s',
  async (_, cookie, { token }: Credentials, end) => {
    const { site, world } = await open({})
    world.isDown = true
    const page = site.client(token ? { token: () => token } : {}, undefined, () =>
      world.isDown ? ann.cookie : cookie,
    )
    const waiting = page.apply({ type: 'save' }).catch((error: unknown) => error)
    await site.pass(500)
    world.isDown = false
    expect(await site.settle(waiting)).toEqual(end)
  },
)

it('a check that names no user refuses the client', async () => {
  expect((await open({}, named)).atFirst).toMatchObject({ name: 'AuthenticationFailed' })
})

describe('beside 0.9', async () => {
  const old = await libraryOf()

  it.each<[string, Setup]>([
    ['a client of 0.9', { connectTo: old.connect }],
    ['a client of 0.9 whose user is named', { connectTo: old.connect, ...named }],
    ['a client of a server of 0.9', { server: old }],
  ])('%s sends a waiting command with a renewed cookie, as before', async (_, setup) => {
    expect(await (await open(ann, setup)).acrossOutage({ cookie: 'id=ann-2' })).toBe('ann')
  })

  it('a client of a server of 0.9 keeps a command from another token, and from the cookie after reconnect()', async () => {
    const setup = { server: old }
    const withToken = await open({ token: 'ann-1' }, setup)
    expect(await withToken.acrossOutage({ token: 'bob-1' })).toEqual(changed('token'))
    const { page, acrossOutage } = await open(ann, setup)
    expect(await acrossOutage(bob, () => page.reconnect())).toEqual(changed('its login'))
  })
})
