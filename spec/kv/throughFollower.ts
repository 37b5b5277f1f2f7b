import { join } from 'node:path'
import { NEVER } from 'rxjs'
import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'
import { expect, onTestFinished } from 'vitest'
import { connect as connectStore } from '../../kv/connect.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { success, type Stores } from '../docs/remedies/stores.ts'
import { record } from '../extensions/coordination/world.ts'
import { rxraft } from './rxraft.ts'

/** With these timeouts, only `a` leads. */
export const FOLLOWER = '--election-timeout 60000-90000'

/** Clients that reach only one address. */
export function clientsOf(address: string, more: { token?: string; timeout?: number } = {}) {
  const options = {
    cluster: 'rxraft',
    servers: [address],
    discover: false,
    timeout: 30_000,
    ...more,
  }
  const [client, store] = [connect(options), connectStore(options)]
  onTestFinished(() => [client, store].forEach((it) => it.close()))
  return { keys: store.promises, shop: coordinate(client, { timeout: options.timeout }) }
}

const kindOf = (call: Promise<unknown>) =>
  call.then(
    () => 'accepted',
    ({ kind, code }: { kind?: string; code: string }) => kind ?? code,
  )

/** `a` leads, clients reach only `b`, and `c` is full for a while. */
export async function expectLimitsThroughFollower(stores: Stores): Promise<void> {
  const members = stores.members('abc')
  await stores.start('a', members)
  await stores.start('b', `${members} ${FOLLOWER} --clients ${stores.peer('e')}`)
  await stores.write('a')
  const web = `ws://${stores.http('b')}/clients`
  // A majority is enough for the first job.
  await clientsOf(web).shop.queue('q').add(1)

  await stores.start('c', `${members} ${FOLLOWER}`)
  const paths = [clientsOf(web), clientsOf(stores.peer('e'))]
  const holders = paths.map(({ shop }, i) => record(shop.lock(`${i}`).hold(() => NEVER)))
  const locks = async () => (await paths[0]!.shop.overview()).locks.length
  await eventually(async () => (await locks()) === 2)
  for (let i = 0; i < 8; i++) await paths[i % 2]!.keys.put(`${i}`, Buffer.alloc(600_000))

  await stores.start('c', undefined, { maxDisk: 4e6 })
  for (const { keys, shop } of paths) {
    await eventually(async () => (await kindOf(keys.put('x', ''))) === 'over-limit')
    await expect(keys.put('x', '')).rejects.toThrow('c is at its limit')
    expect(await kindOf(shop.queue('q').add(1))).toBe('over-limit')
    expect(await kindOf(shop.shared('s', 0).set(1))).toBe('over-limit')
    expect(await kindOf(keys.delete('x'))).toBe('accepted')
  }
  expect((await stores.put('b')()).status).toBe(507)
  for (const holder of holders) holder.stop()
  await eventually(async () => (await locks()) === 0)

  await stores.start('c')
  for (const { keys } of paths)
    await eventually(async () => (await kindOf(keys.put('x', ''))) === 'accepted')
}

/** Starts two servers with tokens. Without a shared secret, they cannot use each other's HTTP ports. */
export async function startWithTokens(stores: Stores, flags = '') {
  const access = `--access-file ${join(stores.root, 'access')}`
  const create = async (flags: string) =>
    (await rxraft(...`token create ${access} ${flags}`.split(' '))).out.trim()
  const [writer, reader] = [
    await create('--role write --prefix shop/'),
    await create('--role read'),
  ]
  await stores.start('a', `${stores.members('ab')} ${access} ${flags}`)
  await stores.start('b', `${stores.members('ab')} ${access} ${flags} ${FOLLOWER}`)
  await success(stores.request('b', '/readyz'))
  return { writer, reader, address: `ws://${stores.http('b')}/clients` }
}
